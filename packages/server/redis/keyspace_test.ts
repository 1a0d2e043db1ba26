import assert from "node:assert/strict";
import { expect } from "chai";
import { Admission, ADMISSION_LIMITS, MAX_RUNNING_REQUESTS } from "../limits/admission.ts";
import { ByteBudget } from "../limits/byte_budget.ts";
import type { RedisContext } from "./context.ts";
import { ReplicatedKeyspace } from "./keyspace.ts";

describe("ReplicatedKeyspace", () => {
  it("rejects and counts a read that waits too long for a slot, and still admits writes", async () => {
    const pendingReads: (() => void)[] = [];
    let rejectionCount = 0;
    const replicator = {
      read: () => new Promise<void>((resolve) => pendingReads.push(resolve)),
      write: () => Promise.resolve(),
    };
    const keyspace = new ReplicatedKeyspace({
      core: { replicator, settings: {}, isClosed: () => false },
      metrics: { rejections: { inc: () => rejectionCount++ } },
      admission: new Admission({ ...ADMISSION_LIMITS, maxDelayMs: 10, timeSliceMs: Infinity }),
      budget: new ByteBudget(),
    } as unknown as RedisContext);
    const reads = Array.from({ length: MAX_RUNNING_REQUESTS }, () => keyspace.get("a"));

    await assert.rejects(keyspace.get("a"), { code: "too-many-requests" });
    await keyspace.delete("a");

    expect([pendingReads.length, rejectionCount]).to.deep.equal([MAX_RUNNING_REQUESTS, 1]);
    pendingReads.forEach((resolve) => resolve());
    await Promise.all(reads);
  });
});
