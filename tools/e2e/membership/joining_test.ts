import { rejects } from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { setImmediate } from "node:timers/promises";
import { parseHostPort } from "@dnd/gossip";
import { eventually, GENEROUS_TIMEOUT, runDnd, waitUntil, waitUntilSettled } from "@dnd/harness";
import type { DndNode, NodeOptions } from "@dnd/server";
import { expect } from "chai";
import { useEmbeddedNodes } from "../support/fixtures.ts";
import { recordWarnings } from "../support/log_recorder.ts";
import { generateKeys } from "../support/steps.ts";

const UNREACHABLE_SEED = "127.0.0.1:1";
const STATUS_TIMEOUT_MS = 1_000;

describe("A normal join", function () {
  const { start } = useEmbeddedNodes(this);

  it("never shows the new member as one that does not respond", async () => {
    const seed = await start("seed");
    const silent: string[] = [];

    for (const name of ["second", "third", "fourth"]) {
      let isJoining = true;
      const joined = start(name, { seeds: [seed.gossipAddress] })
        .then((node) => node.ready(GENEROUS_TIMEOUT))
        .finally(() => (isJoining = false));
      while (isJoining) {
        const startedAt = performance.now();
        const { members } = await seed.ring();
        // On an overloaded machine, a member can really miss the deadline of a status.
        if (performance.now() - startedAt < STATUS_TIMEOUT_MS) {
          silent.push(...members.filter(({ inSync }) => inSync === null).map(({ name }) => name));
        }
        await setImmediate();
      }
      await joined;
    }

    expect(silent).to.deep.equal([]);
  });
});

describe("A node whose seeds do not respond", function () {
  const { start } = useEmbeddedNodes(this);

  it("refuses requests, even after a restart without seeds", async () => {
    const refusal = { status: 503, code: "not-ready", outcome: "not-applied" };
    const node = await start("node", { seeds: [UNREACHABLE_SEED] });
    await rejects(node.put("key", "plain"), refusal);

    await node.close();
    const restarted = await start("node");

    await rejects(restarted.put("key", "plain"), refusal);
    await rejects(restarted.ready({ timeoutMs: 1 }), { message: /127\.0\.0\.1:1\b.*dnd init/ });
  });

  it("joins when a seed returns, and adopts its replication factor", async () => {
    const seedKeys = generateKeys(50);
    const seed = await start("seed", { replicas: 1 });
    await putAll(seed, seedKeys);
    await seed.close();

    const late = await start("late", { replicas: 3, seeds: [seed.gossipAddress] });
    const lateJoin = late.ready(GENEROUS_TIMEOUT);
    const returnedSeed = await start("seed", addressOf(seed));

    // A quorum read may fail until the node has joined, but must never report a key as absent.
    const firstValues = await eventually(() => {
      return Promise.all(seedKeys.map((key) => late.get(key, { r: "quorum" })));
    });
    expect(firstValues).to.deep.equal(seedKeys);
    await lateJoin;

    await waitUntilSettled([late, returnedSeed]);
    for (const node of [late, returnedSeed]) {
      expect(await node.ring()).to.include({ replicas: 1 });
    }
  });
});

describe("Reusing the address or the name of a member", function () {
  const { start } = useEmbeddedNodes(this);

  it("reconnects members that restart with each other's addresses and no seeds", async () => {
    const first = await start("first");
    const second = await start("second", { seeds: [first.gossipAddress] });
    await waitUntilSettled([first, second]);
    await first.close();
    await second.close();

    const restartedFirst = await start("first", addressOf(second));
    const restartedSecond = await start("second", addressOf(first));

    await waitUntilSettled([restartedFirst, restartedSecond]);
  });

  it("keeps a standalone node with data out of a cluster whose seed had its address", async () => {
    const seed = await start("seed");
    const member = await start("member", { seeds: [seed.gossipAddress] });
    await waitUntilSettled([seed, member]);
    await member.close();
    await seed.close();

    const firstRun = await start("standalone", addressOf(seed));
    await firstRun.put("key", "kept", GENEROUS_TIMEOUT);
    await firstRun.close();
    const standalone = await start("standalone", addressOf(seed));

    // The member contacts all its seeds in each reconnect tick, so a second seed can count them.
    await using observer = await listenForDatagrams();
    const seeds = [seed.gossipAddress, observer.address];
    const returnedMember = await start("member", { ...addressOf(member), seeds });
    await returnedMember.delete("key", GENEROUS_TIMEOUT);

    await waitUntil("the member has no live peer", async () => {
      const { members } = await returnedMember.cluster();
      return members.every(({ self, state }) => self || state === "dead" || state === "stopped");
    });
    const ticksBefore = observer.datagramCount();
    await waitUntil("the member has tried to reconnect twice", () => {
      return observer.datagramCount() >= ticksBefore + 2;
    });

    expect(await memberIds(standalone)).to.deep.equal([standalone.id]);
    expect(await standalone.get("key")).to.equal("kept");
  });

  it("does not replace a member of the same name while it is a last replica", async () => {
    const seed = await start("seed", { replicas: 1 });
    const options = { name: "db2", seeds: [seed.gossipAddress] };
    const original = await start("original", options);
    await waitUntilSettled([seed, original]);
    await waitUntil("rebalancing is complete", async () => {
      return (await seed.ring()).pendingPartitions === 0;
    });
    await putAll(seed, generateKeys(50));
    await original.close();

    const { logger, hasWarning } = recordWarnings();
    const replacement = await start("replacement", { ...options, logger });
    await waitUntil("the new node has declined to replace the original", () => {
      return hasWarning({ member: original.id });
    });
    expect(await memberIds(seed)).to.include(original.id);

    await seed.forget(original.id, { force: true });
    await waitUntilSettled([seed, replacement]);
  });
});

describe("Two clusters with the same name", function () {
  const { start } = useEmbeddedNodes(this);
  const keys = generateKeys(40);

  /** Starts two nodes that store their cluster's label under the shared keys and under itself. */
  async function startCluster(label: string) {
    const seed = await start(`${label}-seed`);
    const member = await start(`${label}-member`, { seeds: [seed.gossipAddress] });
    await waitUntilSettled([seed, member]);

    const options = { w: "all", ...GENEROUS_TIMEOUT } as const;
    await Promise.all([...keys, label].map((key) => seed.put(key, label, options)));
    return { seed, member };
  }

  async function foreignClusterMessage(node: DndNode): Promise<string | undefined> {
    const { issues } = await node.cluster();
    return issues.find(({ code }) => code === "foreign-cluster")?.message;
  }

  it("stay apart and report it, until a node is moved with the option that the report gives", async () => {
    const [ours, theirs] = await Promise.all([startCluster("ours"), startCluster("theirs")]);
    const seeds = [theirs.seed.gossipAddress];
    await rejects(ours.member.join(seeds), { status: 409, code: "foreign-cluster" });
    await ours.member.close();

    const { logger, hasWarning } = recordWarnings();
    const stray = await start("ours-member", { ...addressOf(ours.member), seeds, logger });
    await waitUntil("both sides report the refusal", async () => {
      const messages = await Promise.all([stray, theirs.seed].map(foreignClusterMessage));
      return !messages.includes(undefined);
    });

    const { clusterId } = await theirs.seed.cluster();
    const message = await foreignClusterMessage(stray);
    expect(hasWarning({ clusterId })).to.equal(true);
    const doctor = await runDnd("doctor", stray.gossipAddress, "--json");
    expect(JSON.parse(doctor.stdout)).to.deep.include({
      check: "cluster",
      isOk: false,
      detail: message,
    });
    expect(await theirs.seed.readiness()).to.include({ ready: true });
    await waitUntilSettled([ours.seed, stray]);
    for (const [label, { seed }] of Object.entries({ ours, theirs })) {
      const values = await Promise.all(keys.map((key) => seed.get(key, GENEROUS_TIMEOUT)));
      expect(new Set(values)).to.deep.equal(new Set([label]));
    }
    expect(await theirs.seed.get("ours")).to.equal(undefined);

    await stray.close();
    const moveTo = /--move-to (\w+)/.exec(message ?? "")?.[1];
    const moved = await start("ours-member", { ...addressOf(stray), moveTo });
    await ours.seed.forget(moved.id);

    await waitUntilSettled([theirs.seed, theirs.member, moved]);
    await eventually(async () => {
      expect(await theirs.seed.get("ours", { r: "all" })).to.equal("ours");
      expect(await moved.get("theirs", { r: "all" })).to.equal("theirs");
      expect((await moved.ring()).members.flatMap(({ issues }) => issues)).to.deep.equal([]);
    });
    expect(await memberIds(ours.seed)).to.deep.equal([ours.seed.id]);
    expect(await ours.seed.get("theirs")).to.equal(undefined);
  });

  it("refuse a move to a mistyped id, which leaves the node in its cluster", async () => {
    const { seed, member } = await startCluster("ours");
    const { clusterId } = await member.cluster();
    const options = { ...addressOf(seed), moveTo: "0123456789abcdef" };
    await seed.close();

    await rejects(start("ours-seed", options), {
      code: "invalid-argument",
      message: /0123456789abcdef.*no seeds/,
    });
    await rejects(start("ours-seed", { ...options, seeds: [member.gossipAddress] }), {
      code: "invalid-argument",
      message: new RegExp(`is in cluster ${clusterId}`),
    });

    const restarted = await start("ours-seed", addressOf(seed));
    await waitUntilSettled([restarted, member]);
    expect(await restarted.get("ours", { r: "all", ...GENEROUS_TIMEOUT })).to.equal("ours");
  });

  it("lets a standalone node with data join either of them at runtime", async () => {
    const [{ seed, member }, standalone] = await Promise.all([startCluster("ours"), start("solo")]);
    await standalone.put("solo", 1, GENEROUS_TIMEOUT);

    await standalone.join([member.gossipAddress]);

    await waitUntilSettled([seed, member, standalone]);
    await eventually(async () => expect(await seed.get("solo", { r: "one" })).to.equal(1));
  });
});

/** Returns the options that bind a new node to the gossip address of a closed one. */
function addressOf(node: DndNode): NodeOptions {
  const { host, port } = parseHostPort(node.gossipAddress);
  return { address: host, port };
}

/** Stores each key with itself as the value. */
async function putAll(node: DndNode, keys: readonly string[]): Promise<void> {
  await Promise.all(keys.map((key) => node.put(key, key, GENEROUS_TIMEOUT)));
}

async function memberIds(node: DndNode): Promise<string[]> {
  const { members } = await node.cluster();
  return members.map(({ id }) => id);
}

/** Opens a UDP port that counts datagrams and never responds. */
async function listenForDatagrams() {
  let count = 0;
  const socket = createSocket("udp4", () => count++).bind(0, "127.0.0.1");
  await once(socket, "listening");

  return {
    address: `127.0.0.1:${socket.address().port}`,
    datagramCount: () => count,
    [Symbol.asyncDispose]: () => socket[Symbol.asyncDispose](),
  };
}
