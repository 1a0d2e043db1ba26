import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import type { BatchOperation } from "@dnd/api";
import type { Core } from "../node/core.ts";
import { createNode } from "../node/create_node.ts";
import { type Operation, runBatch } from "./batch.ts";

describe("runBatch", () => {
  it("keeps only the values for which there is room", async () => {
    const value = new Uint8Array(1024 * 1024);
    let loadedBytes = 0;
    const read = (key: string) => {
      loadedBytes += value.length;
      return setImmediate({ key, value });
    };
    const core = {
      replicator: { read },
      settings: { maxValueBytes: value.length },
    } as unknown as Core;
    const gets = Array.from({ length: 50 }, (_, key): Operation => ({ op: "get", key: `${key}` }));

    let room = 3;
    const results = await runBatch(core, gets, { maxReads: 1, tryReserve: () => room-- > 0 });

    const statuses = results.map(({ status }) => status);
    assert.deepEqual(statuses.slice(2, 5), [200, 429, 429]);
    assert.equal(loadedBytes, 17 * value.length);
  });
});

describe("DndNode.batch", () => {
  it("reports malformed operations as not applied, and runs the rest", async () => {
    await using node = await createNode();
    const operations = [
      { op: "remove", key: "a" },
      { op: "delete", key: 5 },
      { op: "put", key: "a", value: 1 },
    ] as unknown as BatchOperation[];

    const results = await node.batch(operations);

    assert.deepEqual(
      results.map(({ status, error }) => [status, error?.code, error?.outcome]),
      [
        [400, "invalid-argument", "not-applied"],
        [400, "invalid-key", "not-applied"],
        [200, undefined, undefined],
      ],
    );
  });
});
