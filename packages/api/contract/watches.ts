import assert from "node:assert/strict";
import type { KeyValue } from "../key_value.ts";
import type { Change } from "../results.ts";

/** Registers the tests of `watch()`. */
export function describeWatches(subject: () => KeyValue): void {
  describe("watch()", () => {
    it("gets a cursor only from a list that asks for one", async () => {
      assert.equal("watchCursor" in (await subject().list()), false);
    });

    it("replays the changes under a prefix since a list, in order", async () => {
      const dnd = subject();
      const { watchCursor } = await dnd.list({ watch: true });
      const put = await dnd.put("replay/a", "one");
      await dnd.put("unrelated", 1);
      const deletion = await dnd.delete("replay/a");

      const changes = dnd.watch({ prefix: "replay/", values: true, after: watchCursor });
      const first = await nextChange(changes);
      const second = await nextChange(changes);
      await changes.return?.();

      assert.deepEqual(summarize(first), { type: "put", key: "replay/a", version: put.version });
      assert.deepEqual(summarize(second), {
        type: "delete",
        key: "replay/a",
        version: deletion.version,
      });
    });

    it("continues with live changes after the replay", async () => {
      const dnd = subject();
      const { watchCursor } = await dnd.list({ watch: true });
      await dnd.put("live/a", "one");
      const changes = dnd.watch({ prefix: "live/", values: true, after: watchCursor });
      await nextChange(changes);

      const { version } = await dnd.put("live/b", "two");
      const change = await nextChange(changes);
      await changes.return?.();

      assert.deepEqual(summarize(change), { type: "put", key: "live/b", version });
      assert.equal(change.type === "put" && change.value, "two");
    });

    it("ends without an error when its signal aborts", async () => {
      const dnd = subject();
      const controller = new AbortController();
      const { watchCursor } = await dnd.list({ watch: true });
      await dnd.put("abort/a", 1);
      const changes = dnd.watch({
        prefix: "abort/",
        after: watchCursor,
        signal: controller.signal,
      });
      await nextChange(changes);

      controller.abort();

      assert.equal((await changes.next()).done, true);
    });
  });
}

async function nextChange(changes: AsyncIterator<Change>): Promise<Change> {
  const next = await changes.next();
  assert.ok(next.done !== true, "The watch ended early");
  return next.value;
}

function summarize(change: Change): { type: string; key: string; version: string } {
  assert.ok(change.type !== "reset", "The watch was reset");
  return { type: change.type, key: change.key, version: change.version };
}
