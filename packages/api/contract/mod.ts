/**
 * A Mocha suite that checks an implementation of {@linkcode KeyValue}. The HTTP client and the
 * embedded node both run it, which keeps them interchangeable.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { KeyValue } from "../key_value.ts";
import { assertRejectsWith } from "./assertions.ts";
import { describeBatches } from "./batches.ts";
import { describeKeys, describeListing } from "./keys.ts";
import { describeLocks } from "./locks.ts";
import { describeTransact, describeTransactions } from "./transactions.ts";
import { describeIncrement, describePatch, describeUpdate } from "./updates.ts";
import { describeValidation } from "./validation.ts";
import { describeValues } from "./values.ts";
import { describeWatches } from "./watches.ts";
import { describeConditionalWrites, describeTtl, describeWrites } from "./writes.ts";

/**
 * Registers the contract tests.
 *
 * @param name identifies the implementation in the test report
 * @param open creates a node or client whose data nothing else modifies. The suite calls it once,
 * shares the result between its tests, and closes it.
 */
export function keyValueContract(name: string, open: () => Promise<KeyValue>): void {
  describe(`KeyValue contract: ${name}`, () => {
    let dnd: KeyValue;
    const subject = (): KeyValue => dnd;

    before(async () => {
      dnd = await open();
      await dnd.ready();
    });

    after(() => dnd.close());

    describeValues(subject);
    describeKeys(subject);
    describeValidation(subject);
    describeWrites(subject);
    describeConditionalWrites(subject);
    describeTtl(subject);
    describeIncrement(subject);
    describePatch(subject);
    describeUpdate(subject);
    describeLocks(subject);
    describeListing(subject);
    describeBatches(subject);
    describeTransactions(subject);
    describeTransact(subject);
    describeWatches(subject);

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
