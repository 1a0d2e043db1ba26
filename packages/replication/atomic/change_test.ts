import assert from "node:assert/strict";
import { type DndError, MAX_KEY_BYTES } from "@dnd/api";
import { performance, sleep } from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import { expect } from "chai";
import {
  blackhole,
  briefly,
  failureOf,
  LiveCluster,
  type LiveNode,
  textEntry,
  textOf,
} from "../_test_utils.ts";
import type { ChangeFunction, StoredValue } from "@dnd/api";
import { ClientRequest } from "../gate/client_request.ts";

const KEY = "counter";

const increment: ChangeFunction<number> = (current) => {
  const count = Number(Buffer.from(current?.value ?? "0")) + 1;
  return { next: { ...current, value: Buffer.from(String(count)) }, result: count };
};
const inspect: ChangeFunction<StoredValue | undefined> = (current) => ({ result: current });

function store(next: StoredValue | null): ChangeFunction<undefined> {
  return () => ({ next, result: undefined });
}

function oneTo(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index + 1);
}

for (const w of [undefined, "one", "quorum"] as const) {
  describe(`Replicator.modify at ${w ?? "the default level"}`, () => {
    const value = Buffer.from("1");
    let cluster: LiveCluster;
    let preferred: LiveNode, second: LiveNode, third: LiveNode;

    const modify = <T>(
      { replicator }: LiveNode,
      change: ChangeFunction<T>,
      request?: ClientRequest,
    ) => replicator.coordinator.execute({ op: "modify", key: KEY, change }, { w, request });
    const stored = () =>
      preferred.replicator.coordinator.execute({ op: "get", key: KEY }, { r: "all" });

    beforeEach(async () => {
      cluster = new LiveCluster();
      const nodes = await cluster.addBalanced(3);
      const ids = nodes[0]?.replicator.membership.preferenceList(partitionOf(KEY)) ?? [];
      const ranked = ids.map((id) => nodes.find((node) => node.id === id));
      [preferred, second, third] = ranked as [LiveNode, LiveNode, LiveNode];
    });
    afterEach(() => cluster[Symbol.asyncDispose]());

    it("stores the value, the content type and the exact expiry time", async () => {
      const next = { value, contentType: "text/plain", expiresAt: Date.now() + 60_001 };
      await modify(second, store(next));
      await sleep(1_234);
      await modify(third, increment);

      const entry = await stored();
      expect(entry).to.include({ contentType: "text/plain", expiresAt: next.expiresAt });
      expect(textOf(entry)).to.equal("2");
    });

    it("spreads slow changes over several rounds, in order", async () => {
      const now = performance.now.bind(performance);
      let callCount = 0;
      const slowIncrement: ChangeFunction<number> = (...args) => {
        callCount++;
        return increment(...args);
      };
      performance.now = () => now() + 30 * callCount;

      try {
        const counts = oneTo(10).map(() => modify(second, slowIncrement));
        await counts[0];
        expect(callCount).to.be.below(10);
        expect(await Promise.all(counts)).to.deep.equal(oneTo(10));
      } finally {
        performance.now = now;
      }
    });

    it("removes an expiry time that the change leaves out", async () => {
      await modify(second, store({ value, expiresAt: Date.now() + 60_000 }));
      await modify(second, store({ value }));
      expect((await stored())?.expiresAt).to.equal(undefined);
    });

    it("deletes the key for null, and for an expiry time that has passed", async () => {
      for (const next of [null, { value, expiresAt: -1 }]) {
        await modify(second, increment);
        await modify(third, store(next));
        expect(await modify(preferred, inspect)).to.equal(undefined);
        expect(await stored()).to.equal(undefined);
      }
    });

    it("sees an expired value as absent, and can replace it", async () => {
      await modify(second, store({ value, expiresAt: Date.now() + 100 }));
      await sleep(100);
      expect(await modify(third, increment)).to.equal(1);
    });

    it("keeps the version of an expired value that it deletes, unless it stands for a write", async () => {
      const versionOfKey = async () =>
        (await preferred.replicator.coordinator.readKeys([KEY]))[0]?.version;

      for (const leavesTombstone of [false, true]) {
        await modify(second, store({ value, expiresAt: Date.now() + 100 }));
        await sleep(100);
        const expired = await versionOfKey();

        await modify(third, () => ({ next: null, leavesTombstone, result: undefined }));

        expect((await versionOfKey()) !== expired).to.equal(leavesTombstone);
      }
    });

    it("writes nothing if the change does not, or deletes an absent key", async () => {
      await Promise.all([modify(second, inspect), modify(second, store(null))]);
      expect(await preferred.map.reader.read(KEY, "header")).to.equal(undefined);
    });

    it("never gives a time before that of a write which the change sees", async () => {
      const ttlMs = 5_000;
      cluster.network.intercept = ({ from }) => sleep(from === second.id ? 30 : 1);
      const remaining = modify(second, (current, now) => ({
        result: (current?.expiresAt ?? Infinity) - now,
      }));
      await sleep(5);
      await third.replicator.coordinator.execute(
        { op: "put", ...textEntry(KEY, "a"), ttlMs },
        { w: "all" },
      );
      expect(await remaining).to.be.within(1, ttlMs);
    });

    it("fails only the change that throws or returns something invalid", async () => {
      const error = new Error("A defect");
      const invalid = [
        { value: "text" },
        {},
        { value, contentType: "x".repeat(257) },
        { value, expiresAt: Date.now() + 1_000.5 },
        { value, expiresAt: NaN },
        { value, expiresAt: Number.MAX_SAFE_INTEGER },
      ] as StoredValue[];

      const first = modify(second, increment);
      const thrown = assert.rejects(
        modify(second, () => assert.fail(error)),
        error,
      );
      const failures = invalid.map((next) => failureOf(modify(second, store(next))));
      const last = modify(second, increment);

      expect(await Promise.all([first, last, thrown])).to.deep.equal([1, 2, undefined]);
      for (const failure of await Promise.all(failures)) {
        expect(failure).to.include({ code: "invalid-value", outcome: "not-applied" });
      }
    });

    it("accepts the longest key, and no longer one", async () => {
      const key = "k".repeat(MAX_KEY_BYTES);
      expect(
        await second.replicator.coordinator.execute(
          { op: "modify", key, change: increment },
          { w },
        ),
      ).to.equal(1);
      const failure = await failureOf(
        second.replicator.coordinator.execute(
          { op: "modify", key: `${key}k`, change: inspect },
          { w },
        ),
      );
      expect(failure).to.include({ code: "key-too-large" });
    });

    it("counts every increment once, and starves no node that is far away @slow", async () => {
      const delaysMs = { [preferred.id]: 2, [second.id]: 2, [third.id]: 10 };
      cluster.network.intercept = ({ from }) => sleep(delaysMs[from] ?? 0);
      const counts: number[] = [];
      const runClients = (node: LiveNode, isDone: (round: number) => boolean) =>
        Promise.all(
          oneTo(64).map(async () => {
            for (let round = 0; !isDone(round); round++) {
              counts.push(await modify(node, increment));
            }
          }),
        );

      let hasFinished = false;
      await Promise.all([
        runClients(preferred, () => hasFinished),
        runClients(second, () => hasFinished),
        runClients(third, (round) => round === 10).finally(() => (hasFinished = true)),
      ]);
      assert.deepEqual(
        counts.sort((a, b) => a - b),
        oneTo(counts.length),
      );
      expect(textOf(await stored())).to.equal(String(counts.length));
    });

    it("holds up no other key while many updates wait for theirs, even at all", async () => {
      cluster.network.intercept = ({ name }) => (name === "Paxos" ? blackhole() : undefined);
      const controller = new AbortController();
      const { coordinator } = second.replicator;
      const request = new ClientRequest({ signal: controller.signal });
      const waiting = oneTo(500).map(() =>
        coordinator.execute({ op: "increment", key: KEY }, { w: "all", request }),
      );

      await coordinator.execute({ op: "get", key: "other" }, { r: "all", ...briefly() });

      controller.abort();
      await Promise.allSettled(waiting);
    });

    it("reports an unknown outcome only for a change that has been sent", async () => {
      let paxosCount = 0;
      cluster.network.intercept = ({ name }) => {
        const isAccept = name === "Paxos" && ++paxosCount > 2;
        return isAccept ? blackhole() : undefined;
      };

      const changes: ChangeFunction<unknown>[] = [increment, inspect];
      const outcomes = changes.map((change) =>
        modify(second, change, briefly().request).then(
          () => "ok",
          ({ outcome }: DndError) => outcome,
        ),
      );

      expect(await Promise.all(outcomes)).to.deep.equal(["unknown", "not-applied"]);
    });

    it("does not report a key as absent without an in-sync replica", async () => {
      await modify(second, store({ value }));
      await cluster.addBalanced(1);
      const outsider = cluster.nodes.find(
        ({ id, replicator }) =>
          !replicator.membership.preferenceList(partitionOf(KEY)).includes(id),
      );
      assert(outsider);
      for (const node of cluster.nodes.filter((other) => other !== outsider)) {
        await cluster.stop(node);
      }
      expect(await failureOf(modify(outsider, inspect))).to.include({ outcome: "not-applied" });
    });

    it("fails without effect with one node of three", async () => {
      await modify(third, increment);
      await stored();
      await cluster.stop(preferred);
      await cluster.stop(second);

      const failure = await failureOf(modify(third, increment));
      expect(failure).to.include({ code: "quorum-unavailable", outcome: "not-applied" });
    });
  });
}
