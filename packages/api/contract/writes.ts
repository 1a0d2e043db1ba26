import assert from "node:assert/strict";
import type { PreconditionOptions } from "../options.ts";
import { assertRejectsWith, dnd, runAlone } from "./subject.ts";

type Write = (key: string, options: PreconditionOptions) => Promise<unknown>;

const CONDITIONAL_WRITES: Record<string, Write> = {
  "a put": (key, options) => dnd.put(key, 1, options),
  "a delete": (key, options) => dnd.delete(key, options),
  "a touch": (key, options) => dnd.touch(key, options),
  "an increment": (key, options) => dnd.increment(key, options),
  "a patch": (key, options) => dnd.patch(key, {}, options),
  "a check": (key, options) => dnd.transaction([{ op: "check", key, ...options }]),
  "a put in transact()": (key, options) => dnd.transact((tx) => tx.put(key, 1, options)),
  "a put in a batch": (key, options) => runAlone({ op: "put", key, value: 1, ...options }),
};

/** Registers the tests of what a write returns. */
export function testWrites(): void {
  it("assigns each write a greater version", async () => {
    const first = await dnd.put("write/version", 1);
    const second = await dnd.put("write/version", 2);
    const deletion = await dnd.delete("write/version");

    assert.ok(second.version > first.version);
    assert.ok(deletion.version > second.version);
  });

  it("reports replica counts, and requires a majority by default", async () => {
    const { acked, required, replicas } = await dnd.put("write/counts", 1);

    assert.equal(required, Math.floor(replicas / 2) + 1);
    assert.ok(acked >= required);
    assert.ok(replicas >= 1);
  });

  it("reports whether a deleted key existed", async () => {
    await dnd.put("write/existed", 1);

    assert.equal((await dnd.delete("write/existed")).existed, true);
    assert.equal((await dnd.delete("write/existed")).existed, false);
  });
}

/** Registers the tests of `ifMatch` and `ifNoneMatch`. */
export function testConditionalWrites(): void {
  it("rejects `ifMatch: *` for a deleted key", async () => {
    const key = "conditional/deleted";
    await dnd.delete(key);

    await assertRejectsWith(dnd.put(key, 1, { ifMatch: "*" }), "precondition-failed");
  });

  it("applies `ifNoneMatch: *` only while the key is absent", async () => {
    const key = "conditional/create";
    await dnd.delete(key);

    await dnd.put(key, 1, { ifNoneMatch: "*" });

    await assertRejectsWith(dnd.put(key, 2, { ifNoneMatch: "*" }), "precondition-failed");
  });

  for (const [name, write] of Object.entries(CONDITIONAL_WRITES)) {
    it(`applies ${name} with \`ifMatch: null\` only while the key is absent`, async () => {
      const key = `conditional/null/${name}`;

      await write(key, { ifMatch: null });
      await dnd.put(key, 5);

      await assertRejectsWith(write(key, { ifMatch: null }), "precondition-failed");
      assert.equal(await dnd.get(key), 5);
    });

    it(`refuses ${name} with an \`ifMatch\` that is undefined`, async () => {
      const writing = write("conditional/undefined", { ifMatch: undefined });

      await assertRejectsWith(writing, "invalid-argument");
    });
  }

  it("does not take an empty `ifMatch` for none", async () => {
    const key = "conditional/empty";
    const { version } = await dnd.put(key, 1);

    for (const write of Object.values(CONDITIONAL_WRITES)) {
      await assertRejectsWith(write(key, { ifMatch: "" }), "precondition-failed");
    }
    assert.equal((await dnd.entry(key))?.version, version);
  });

  it("replaces the version that `ifMatch` names", async () => {
    const key = "conditional/put";
    await dnd.delete(key);
    const first = await dnd.put(key, 1, { ifNoneMatch: "*" });

    const second = await dnd.put(key, 2, { ifMatch: first.version });

    assert.ok(second.version > first.version);
    assert.ok(second.acked >= second.required && second.required > second.replicas / 2);
    assert.equal(await dnd.get(key), 2);
  });

  it("deletes a key only if `ifMatch` names its current version", async () => {
    const key = "conditional/delete";
    await dnd.delete(key);
    const stale = await dnd.put(key, 1, { ifNoneMatch: "*" });
    const current = await dnd.put(key, 2, { ifMatch: stale.version });

    await assertRejectsWith(dnd.delete(key, { ifMatch: stale.version }), "precondition-failed");
    assert.equal(await dnd.get(key), 2);

    const deletion = await dnd.delete(key, { ifMatch: current.version });
    assert.equal(deletion.existed, true);
    assert.ok(deletion.version > current.version);
    assert.equal((await dnd.delete(key)).existed, false);
  });
}

/** Writes a key with a short TTL and waits for its `expire` event. */
async function putAndAwaitExpiry(key: string): Promise<void> {
  const { watchCursor } = await dnd.list({ watch: true });
  // A fractional TTL must be accepted too.
  await dnd.put(key, 1, { ttlMs: 99.5 });

  for await (const change of dnd.watch({ prefix: key, after: watchCursor })) {
    if (change.type === "expire") {
      assert.equal(change.key, key);
      return;
    }
  }
  assert.fail(`The watch ended before ${key} expired`);
}

/** Registers the tests of expiry and `touch()`. */
export function testTtl(): void {
  it("sets the expiry time relative to the write", async () => {
    const ttlMs = 60_000;
    const startedAt = Date.now();

    await dnd.put("ttl/long", 1, { ttlMs });

    const expiresAt = (await dnd.entry("ttl/long"))?.expiresAt;
    assert.ok(expiresAt !== undefined);
    // A TTL counts from the client's estimate of the cluster's time, which can be slightly off.
    assert.ok(expiresAt >= startedAt + ttlMs - 1_000 && expiresAt <= Date.now() + ttlMs + 1_000);
  });

  it("accepts a TTL of a century that is not a whole number of seconds", async () => {
    const ttlMs = 3_153_600_000_500;
    const writes = [
      (key: string) => dnd.put(key, 1, { ttlMs }),
      (key: string) => dnd.increment(key, { ttlMs }),
      (key: string) => dnd.update(key, () => 1, { ttlMs }),
      (key: string) => dnd.transaction([{ op: "patch", key, value: 1, ttlMs }]),
    ];

    for (const [index, write] of writes.entries()) {
      const key = `ttl/century/${index}`;
      await write(key);
      const { expiresAt = 0, modifiedAt = 0 } = (await dnd.entry(key)) ?? {};
      assert.ok(Math.abs(expiresAt - modifiedAt - ttlMs) < 60_000, `${key}: ${expiresAt}`);
    }
  });

  it("notifies watchers and removes a key when it expires", async () => {
    await putAndAwaitExpiry("ttl/short");

    assert.equal(await dnd.get("ttl/short"), undefined);
  });

  it("does not revive an expired key on touch", async () => {
    await putAndAwaitExpiry("ttl/expired");

    assert.equal(await dnd.touch("ttl/expired", { ttlMs: 60_000 }), undefined);
  });

  it("removes the TTL on a touch without one", async () => {
    await dnd.put("ttl/touched", 1, { ttlMs: 60_000 });

    await dnd.touch("ttl/touched");

    const entry = await dnd.entry("ttl/touched");
    assert.equal(entry?.value, 1);
    assert.equal(entry.expiresAt, undefined);
  });

  it("reports a touch to watchers as a put", async () => {
    await dnd.put("ttl/watched", 1, { ttlMs: 60_000 });
    const { watchCursor } = await dnd.list({ watch: true });

    const touched = await dnd.touch("ttl/watched");

    for await (const change of dnd.watch({ key: "ttl/watched", after: watchCursor })) {
      if (change.type !== "reset" && change.version === touched?.version) {
        assert.equal(change.type, "put");
        return;
      }
    }
    assert.fail("The watch ended before it reported the touch");
  });
}
