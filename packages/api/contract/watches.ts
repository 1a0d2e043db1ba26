import assert from "node:assert/strict";
import { Readable, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { Change } from "../results.ts";
import { dnd } from "./subject.ts";

/** Registers the tests of `watch()`. */
export function testWatches(): void {
  it("gets a cursor only from a list that asks for one", async () => {
    assert.equal("watchCursor" in (await dnd.list()), false);
  });

  it("replays the changes under a prefix since a list, in order", async () => {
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

  for (const initial of [false, true]) {
    it(`ends when it is disposed while it waits, with initial: ${initial}`, async () => {
      const changes = dnd.watch({ key: "never-written", initial });
      if (initial) {
        await changes.next();
      }
      const waiting = changes.next();
      // A round trip gives the watch time to connect.
      await dnd.list();

      await changes[Symbol.asyncDispose]();

      assert.equal((await waiting).done, true);
    });
  }

  it("ends a pipeline whose reader has left", async () => {
    for (const isWrapped of [false, true]) {
      const changes = dnd.watch({ key: "never-written" });
      const reader = new Writable({ objectMode: true });
      const piping = pipeline(isWrapped ? Readable.from(changes) : changes, reader);
      await dnd.list();

      reader.destroy();

      await assert.rejects(piping, { code: "ERR_STREAM_PREMATURE_CLOSE" });
    }
  });

  it("lets a pipeline end without an error when its signal aborts", async () => {
    const stop = new AbortController();
    const types: string[] = [];
    const changes = dnd.watch({ key: "never-written", initial: true, signal: stop.signal });

    await pipeline(changes, async (source) => {
      for await (const { type } of source) {
        types.push(type);
        stop.abort();
      }
    });

    assert.deepEqual(types, ["synced"]);
  });

  it("continues with live changes after the replay", async () => {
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

  it("decodes the values of keys that updates have created", async () => {
    const { watchCursor } = await dnd.list({ watch: true });
    const changes = dnd.watch({ prefix: "updated/", values: true, after: watchCursor });
    await dnd.increment("updated/count");
    const count = await nextChange(changes);
    await dnd.patch("updated/user", { name: "Jack" });
    const user = await nextChange(changes);
    await changes.return?.();

    assert.deepEqual(
      [count, user].map((change) => change.type === "put" && [change.contentType, change.value]),
      [
        ["application/json", 1],
        ["application/json", { name: "Jack" }],
      ],
    );
  });

  it("starts with the current keys if asked to, and goes on with the changes", async () => {
    await dnd.batch(
      ["a", "b", "c"].map((name) => ({ op: "put", key: `now/${name}`, value: name })),
    );
    await dnd.delete("now/b");

    const events: string[] = [];
    for await (const change of dnd.watch({ prefix: "now/", values: true, initial: true })) {
      events.push(change.type === "put" ? `${change.key}=${String(change.value)}` : change.type);
      if (change.type === "synced") {
        await dnd.delete("now/a");
      } else if (change.type === "delete") {
        break;
      }
    }

    assert.deepEqual(events, ["now/a=a", "now/c=c", "synced", "delete"]);
  });

  it("repeats a key after a reset, but not when it resumes after synced", async () => {
    await dnd.batch(["again", "again/not"].map((key) => ({ op: "put", key, value: 1 })));
    const take = async (count: number, after?: string) => {
      const events = [];
      for await (const event of dnd.watch({ key: "again", initial: true, after })) {
        if (events.push(event) === count) {
          break;
        }
      }
      return events;
    };
    const typesOf = (events: { type: string }[]) => events.map(({ type }) => type);

    const [put, synced] = await take(2);
    assert.deepEqual(typesOf(await take(3, put?.id)), ["reset", "put", "synced"]);
    await dnd.delete("again");
    assert.deepEqual(typesOf(await take(1, synced?.id)), ["delete"]);
  });

  it("ends without an error when its signal aborts", async () => {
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
