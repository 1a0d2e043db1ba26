import assert from "node:assert/strict";
import type { BatchOperation } from "../key_value.ts";
import { assertRejectsWith, dnd } from "./subject.ts";

/** Registers the tests of `batch()`. */
export function testBatches(): void {
  it("runs operations in order and returns a result for each", async () => {
    const results = await dnd.batch([
      { op: "put", key: "batch/1", value: { n: 1 }, ttlMs: 60_000 },
      { op: "put", key: "", value: 1 },
      { op: "get", key: "batch/1" },
      { op: "touch", key: "batch/1" },
      { op: "delete", key: "batch/1" },
      { op: "get", key: "batch/1" },
    ]);

    const statuses = results.map(({ status }) => status);
    assert.deepEqual(statuses, [200, 400, 200, 200, 204, 404]);

    const [put, invalidPut, get, , deletion] = results;
    assert.equal(invalidPut?.error?.code, "invalid-key");
    assert.equal(invalidPut?.error?.outcome, "not-applied");
    assert.deepEqual(get?.item?.value, { n: 1 });
    assert.equal(get?.item?.version, put?.version);
    assert.equal(deletion?.existed, true);
  });

  it("rejects more than 1,000 operations", async () => {
    const operations = new Array<BatchOperation>(1001).fill({ op: "get", key: "batch/1" });

    await assertRejectsWith(dnd.batch(operations), "invalid-argument");
  });

  it("checks the preconditions of each write", async () => {
    const stale = await dnd.put("batch/2", "first");
    const current = await dnd.put("batch/2", "second");

    const results = await dnd.batch([
      { op: "put", key: "batch/2", value: "lost", ifMatch: stale.version },
      { op: "put", key: "batch/2", value: "lost", ifNoneMatch: "*" },
      { op: "delete", key: "batch/2", ifMatch: stale.version },
      { op: "put", key: "batch/2", value: "third", ifMatch: current.version },
    ]);

    const statuses = results.map(({ status }) => status);
    assert.deepEqual(statuses, [412, 412, 412, 200]);
  });
}
