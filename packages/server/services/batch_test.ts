import assert from "node:assert/strict";
import type { BatchOperation } from "@dnd/api";
import { createNode } from "../node/create_node.ts";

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
