import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { type BatchOperation, DndError } from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import type { CoordinatorWriteOptions } from "@dnd/replication";
import type { Core } from "../node/core.ts";
import { createNode } from "../node/create_node.ts";
import { type Operation, runBatch } from "./batch.ts";
import { streamBatch } from "./stream_batch.ts";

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
    const results = await runBatch(core, gets, {
      readAhead: { spareReads: 0 },
      tryReserve: () => room-- > 0,
    });

    const statuses = results.map(({ status }) => status);
    assert.deepEqual(statuses.slice(2, 5), [200, 429, 429]);
    assert.equal(loadedBytes, 17 * value.length);
  });
});

describe("streamBatch", () => {
  /** Streams a batch over a scripted replicator, and lists the results as they are reported. */
  function stream(replicator: object, operations: Operation[], onResult = () => {}) {
    const core = { replicator, settings: { maxValueBytes: 1024 * 1024 } } as Core;
    const results: string[] = [];
    return streamBatch(core, operations, {
      readAhead: { spareReads: 0 },
      onResult(index, result) {
        results.push(`${index}: ${result === "declined" ? result : result.status}`);
        onResult();
      },
    }).then(() => results);
  }

  it("declines the read of a large value", async () => {
    const read = async (key: string) => ({ key, value: new Uint8Array(Number(key)) });

    const results = await stream({ read }, [
      { op: "get", key: "100000" },
      { op: "get", key: "10" },
    ]);

    assert.deepEqual(results, ["0: declined", "1: 200"]);
  });

  it("declines a read that waits behind an unavailable key", async () => {
    let recover = () => {};
    const read = () => new Promise<void>((resolve) => (recover = resolve));
    const gets = ["unavailable", "other"].map((key): Operation => ({ op: "get", key }));

    const results = await stream({ read }, gets, () => recover());

    assert.deepEqual(results, ["1: declined", "0: 404"]);
  });

  it("hands out the results of equal increments in order", async () => {
    const counts = [undefined, 2, 1];
    const increment = async () => {
      const count = counts.shift();
      if (count === undefined) {
        throw new DndError("too-many-requests", "Busy");
      }
      return { entry: { value: Buffer.from(`${count}`) } };
    };
    const core = { replicator: { increment }, settings: { maxValueBytes: 1 } } as unknown as Core;
    const operation: Operation = { op: "increment", key: "a" };
    const values: unknown[] = [];

    await streamBatch(core, [operation, operation, operation], {
      onResult(index, result) {
        values[index] = result === "declined" ? result : result.write?.entry.value?.toString();
      },
    });

    assert.deepEqual(values, ["1", "2", undefined]);
  });

  it("overlaps increments by different amounts", async () => {
    const waiting: (() => void)[] = [];
    const increment = async () => {
      await new Promise<void>((resolve) => {
        if (waiting.push(resolve) === 3) {
          waiting.forEach((finish) => finish());
        }
      });
      return { entry: {} };
    };
    const core = { replicator: { increment }, settings: { maxValueBytes: 1 } } as unknown as Core;
    const operations = [1, 2, 3].map((by): Operation => ({ op: "increment", key: "a", by }));

    await streamBatch(core, operations, { onResult() {} });

    assert.equal(waiting.length, 3);
  });

  it("overlaps writes, and does not invite the retry of one that a later one has passed", async () => {
    const events: string[] = [];
    const write = async (entry: Entry, { pipeline }: CoordinatorWriteOptions) => {
      events.push("start");
      pipeline?.onVersioned(entry);
      await setImmediate();
      events.push("end");
      if (pipeline?.previous === undefined) {
        throw new DndError("too-many-requests", "Busy");
      }
      return { entry };
    };
    const core = { replicator: { write }, settings: { maxValueBytes: 1 } } as unknown as Core;
    const operation: Operation = { op: "delete", key: "a" };
    const outcomes: unknown[] = [];

    await streamBatch(core, [operation, operation, { op: "get", key: "a" }], {
      onResult(index, result) {
        outcomes[index] = result === "declined" ? result : (result.error?.outcome ?? result.status);
      },
    });

    assert.deepEqual(events, ["start", "start", "end", "end"]);
    assert.deepEqual(outcomes, ["unknown", 204, 404]);
  });

  it("declines a patch whose document might not fit into the response", async () => {
    const patch = async () => ({ entry: { value: new Uint8Array(1024 * 1024) } });
    const operation: Operation = { op: "patch", key: "a", patch: () => new Uint8Array(1) };

    const results = await stream({ patch }, Array<Operation>(17).fill(operation));

    assert.deepEqual(results.slice(15), ["15: 200", "16: declined"]);
  });

  it("starts no operation once the caller has left", async () => {
    let touchCount = 0;
    const touch = async () => ({ entry: { version: ++touchCount } });
    const core = { replicator: { touch }, settings: { maxValueBytes: 1 } } as unknown as Core;
    const operation: Operation = { op: "touch", key: "a" };

    const isAbandoned = () => touchCount > 0;
    await streamBatch(core, [operation, operation], { isAbandoned, onResult() {} });

    assert.equal(touchCount, 1);
  });

  it("does not let a write overtake one that will be retried", async () => {
    let writeCount = 0;
    const write = async () => {
      writeCount++;
      throw new DndError("too-many-requests", "Busy");
    };
    const operation: Operation = { op: "delete", key: "a" };

    const results = await stream({ write }, [operation, operation]);

    assert.deepEqual(results, ["0: 429", "1: 429"]);
    assert.equal(writeCount, 1);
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
