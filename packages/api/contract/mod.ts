/**
 * A Mocha suite that checks an implementation of {@linkcode KeyValue}. The HTTP client and the
 * embedded node both run it, which keeps them interchangeable.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { KeyValue } from "../key_value.ts";
import { testBatches } from "./batches.ts";
import { testDeletePrefix, testKeys, testListing } from "./keys.ts";
import { testLocks } from "./locks.ts";
import { assertRejectsWith, dnd, setSubject } from "./subject.ts";
import { testTransact, testTransactions } from "./transactions.ts";
import { testTransactList, testTransactScope } from "./transact_ranges.ts";
import { testIncrement, testPatch, testUpdate } from "./updates.ts";
import { testValidation } from "./validation.ts";
import { testValues } from "./values.ts";
import { testWatches } from "./watches.ts";
import { testConditionalWrites, testTtl, testWrites } from "./writes.ts";

/**
 * Registers the contract tests.
 *
 * @param name identifies the implementation in the test report
 * @param open creates a node or client whose data nothing else modifies. The suite calls it once,
 * shares the result between its tests, and closes it.
 */
export function keyValueContract(name: string, open: () => Promise<KeyValue>): void {
  describe(`KeyValue contract: ${name}`, () => {
    before(async () => {
      setSubject(await open());
      await dnd.ready();
    });

    after(() => dnd.close());

    describe("values", testValues);
    describe("keys", testKeys);
    describe("validation", testValidation);
    describe("write results", testWrites);
    describe("conditional writes", testConditionalWrites);
    describe("TTL", testTtl);
    describe("increment()", testIncrement);
    describe("patch()", testPatch);
    describe("update()", testUpdate);
    describe("lock()", testLocks);
    describe("listing", testListing);
    describe("deletePrefix()", testDeletePrefix);
    describe("batch()", testBatches);
    describe("transaction()", testTransactions);
    describe("transact()", testTransact);
    describe("other calls in transact()", testTransactScope);
    describe("tx.list()", testTransactList);
    describe("watch()", testWatches);

    // These tests close the shared instance, so they must come last.
    describe("close()", () => {
      it("ends open watches, locks and waits for locks", async () => {
        const lock = await dnd.lock("lock/closed", { ttlMs: 600_000 });
        const waiting = assertRejectsWith(dnd.lock("lock/closed"), "closed");
        const nextChange = dnd.watch({ key: "never-written" }).next();
        // A round trip gives the watch time to connect.
        await dnd.list();

        await dnd.close();

        assert.equal((await nextChange).done, true);
        assert.throws(() => lock.signal.throwIfAborted(), { code: "closed" });
        await waiting;
        await lock.release();
      });

      it("makes later calls fail", async () => {
        await dnd.close();

        await assertRejectsWith(dnd.get("a"), "closed");
        await assertRejectsWith(dnd.put("a", 1), "closed");
        await assertRejectsWith(dnd.lock("a"), "closed");
      });
    });
  });
}
