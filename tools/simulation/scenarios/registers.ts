// The registers of consensus: how they move, how they are lost, and when they are removed.
import { encode } from "@dnd/protocol";
import { nextVersion } from "@dnd/store/replica";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { assertBecomesHealthy } from "../cluster/health.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { assertRegistersDisappear, expireRegisters, registersOf } from "../cluster/registers.ts";
import { invariant } from "../invariant_violation.ts";
import {
  requestWithin,
  DAY_MS,
  HOUR_MS,
  MINUTE_MS,
  SECOND_MS,
  skipTime,
  sleep,
  waitUntil,
} from "../virtual_time.ts";
import { isInSync, KEY, keyRankedFirstOn, put, rankNodes } from "./fixtures.ts";
import {
  create,
  INCREMENT,
  interleaving,
  READ,
  sendPaxos,
  Stage,
  STEP_MS,
} from "./interleaving.ts";
import { awaitThat, Latch } from "./long_work.ts";
import type { Scenario } from "./scenario.ts";

export const REGISTER_SCENARIOS: readonly Scenario[] = [
  {
    id: "proposal-during-rebalancing",
    title: "keeps an accepted proposal while one replica is replaced and the others leave",
    size: 6,
    replicationFactor: 3,
    replaceAfterMs: SECOND_MS,
    async run(cluster) {
      const [first, second, third, proposer, other] = rankNodes(cluster, KEY);
      const stage = new Stage(cluster);
      await stage.interrupt(proposer, INCREMENT, { step: "write", reaching: [] });

      first.crash();
      await assertBecomesHealthy(cluster.nodes.filter(({ isUp }) => isUp));
      await Promise.all([second, third].map((node) => cluster.decommission(node)));

      await stage.expect(other, INCREMENT, 2);
    },
  },
  interleaving(
    "accept-after-rebalancing",
    "refuses an Accept whose promises were overruled before the partition moved",
    async (stage, [first, second, , proposer, other]) => {
      const release = stage.hold("accept", proposer);
      const { outcome } = await stage.begin(proposer, INCREMENT);
      await stage.expect(other, INCREMENT, 1);

      await Promise.all([first, second].map((node) => stage.cluster.decommission(node)));
      release();
      await outcome;
    },
  ),
  {
    // A partition is released only after a cycle in which it has not changed.
    id: "votes-while-draining",
    title: "hands off every promise of a replica that is asked to vote all the time",
    size: 2,
    async run(cluster, [oldReplica, newReplica]) {
      const key = keyRankedFirstOn(cluster, newReplica);
      await oldReplica.replicator.membership.setReplicationFactor(1);

      let promised = "";
      let ballot = "";
      for (const endsAt = Date.now() + 5 * SECOND_MS; Date.now() < endsAt; await sleep(1)) {
        ballot = nextVersion(Date.now());
        const { votes, status } = await sendPaxos(oldReplica, { key, ballot });
        if (votes[0]?.abstention === undefined && isInSync(status?.inSyncPartitions, key)) {
          promised = ballot;
        }
      }

      const [handedOff] = await registersOf(newReplica);
      invariant(promised < ballot, `${oldReplica.id} has not released the partition`);
      invariant((handedOff?.version ?? "") >= promised, "A promise was lost in the handoff");
    },
  },
  interleaving(
    "lost-registers",
    "does not count the vote of a replica that has lost an accepted proposal",
    async (stage, [damaged, intact, outdated, proposer]) => {
      await loseAcceptedIncrement(stage, { damaged, intact, outdated, proposer });

      await Promise.all([damaged, outdated, proposer].map((node) => stage.call(node, INCREMENT)));
      invariant(
        stage.count("not-applied") === 3,
        "A replica without its registers completed a quorum",
      );

      await intact.start();
      await sleep(5 * SECOND_MS);
      await stage.expect(damaged, INCREMENT, 2);
    },
  ),
  ...["local", "remote"].map((voter) =>
    interleaving(
      `in-sync-during-${voter}-vote`,
      `does not count a ${voter} vote that a replica has read before it was in sync again`,
      async (stage, [damaged, intact, outdated, proposer]) => {
        await loseAcceptedIncrement(stage, { damaged, intact, outdated, proposer });
        const coordinator = voter === "local" ? damaged : proposer;
        stage.hold("prepare", coordinator, [intact]);
        const resumeSync = stage.holdAntiEntropy();
        await intact.start();
        await sleep(2 * SECOND_MS);

        const vote = pauseNextVote(damaged);
        const finishSync = async () => {
          await sleep(STEP_MS);
          const isInSync = () => damaged.replicator.status.partitionsBehind === 0;
          invariant(vote.isReached && !isInSync(), "No vote was paused while out of sync");
          resumeSync();
          await waitUntil(isInSync, { timeoutMs: 3 * SECOND_MS, intervalMs: 10 });
          invariant(isInSync(), "The replica did not catch up during its vote");
          vote.open();
        };
        await Promise.all([stage.expect(coordinator, INCREMENT, 2), finishSync()]);
      },
    ),
  ),
  interleaving(
    "idle-registers",
    "finishes an abandoned proposal, and then removes the registers for good",
    async (stage, [first, , , proposer]) => {
      await stage.interrupt(proposer, INCREMENT, { step: "write", reaching: [] });
      const promises = (await registersOf(first)).slice(-1);
      await assertRegistersDisappear(stage.cluster);
      await stage.expect(first, READ, 1);

      // Anti-entropy with a replica that has not swept yet would send this.
      const entries = promises.map(({ key, version }) => ({ key, version, value: Buffer.of() }));
      await first.replicator.handleRpc("Repair", encode("RepairRequest", { update: { entries } }));
      invariant((await registersOf(first)).length === 0, "A removed register has come back");
    },
  ),
  interleaving(
    "accept-after-expiry",
    "refuses an Accept that is so late that the higher promises have been removed",
    (stage, [first, , , proposer]) =>
      acceptAfterCompetitor(stage, [proposer, first], () => expireRegisters(stage.cluster)),
  ),
  interleaving(
    "accept-after-sweep",
    "keeps the promises that a recent Accept must still lose to",
    async (stage, [first, , , proposer]) => {
      // Sweeps run every five minutes, and the next is due just after the round has begun.
      stage.cluster.advanceClocks(5 * MINUTE_MS - (Date.now() % (5 * MINUTE_MS)) - 5 * SECOND_MS);
      await sleep(4 * SECOND_MS);
      await acceptAfterCompetitor(stage, [proposer, first], () => sleep(2 * SECOND_MS));
    },
  ),
  interleaving(
    "promise-during-sweep",
    "keeps a promise that is made while a sweep is about to remove the previous one",
    async (stage, [first]) => {
      const key = keyRankedFirstOn(stage.cluster, first, "other");
      const oldBallot = nextVersion(Date.now());
      await sendPaxos(first, { key, ballot: oldBallot });

      const latch = new Latch();
      const purge = first.map.purge.bind(first.map);
      first.map.purge = async (registers) => {
        if (registers.some(({ version }) => version === oldBallot)) {
          await latch.pass();
        }
        return purge(registers);
      };
      await expireRegisters(stage.cluster);
      await awaitThat("the sweep is about to remove the promise", () => latch.isReached);

      stage.holdAntiEntropy();
      const ballot = nextVersion(first.map.clock.now());
      await sendPaxos(first, { key, ballot });
      latch.open();
      await sleep(2 * SECOND_MS);

      const isKept = (await registersOf(first)).some(({ version }) => version === ballot);
      invariant(isKept, "A sweep has removed a new promise");
    },
  ),
  interleaving(
    "unconfirmed-sweep",
    "removes no register on a node that cannot have its wrong time confirmed",
    async (stage, [wrong]) => {
      await stage.expect(wrong, INCREMENT, 1);
      await wrong.stop();
      stage.cluster.network.isolate([wrong]);
      wrong.clockOffsetMs = HOUR_MS;
      await wrong.start();
      await sleep(3 * SECOND_MS);

      invariant((await registersOf(wrong)).length === 2, `${wrong.id} has removed a register`);
      await wrong.stop();
    },
  ),
  interleaving(
    "overruled-proposal-returns",
    "does not apply a refused operation when a replica returns with its proposal",
    async (stage, [first, second, away, proposer, other]) => {
      const resumeAntiEntropy = stage.holdAntiEntropy();
      await stage.interrupt(other, create(1), { step: "accept", reaching: [first] });

      // The second create misses the first, which a third then finishes without changing it.
      const releases = [
        stage.hold("prepare", proposer, [first]),
        stage.hold("accept", proposer, [first, second]),
      ];
      const { outcome } = await stage.begin(proposer, create(2));
      await away.stop();
      await stage.call(first, create(3));
      [...releases, resumeAntiEntropy].forEach((release) => release());
      await outcome;

      await returnAfterSweep(stage.cluster, away);
    },
  ),
  interleaving(
    "proposal-on-partial-write-returns",
    "does not apply an operation twice when a replica returns with its first attempt",
    async (stage, [away, second, third, proposer, writer]) => {
      const resumeAntiEntropy = stage.holdAntiEntropy();
      await stage.interrupt(
        writer,
        { kind: "write", value: 100 },
        { step: "write", reaching: [away] },
      );

      const releases = [
        stage.hold("prepare", proposer, [third]),
        stage.hold("accept", proposer, [second, third]),
      ];
      const { outcome } = await stage.begin(proposer, INCREMENT);
      await away.stop();
      await stage.call(second, { kind: "increment", by: 10 });
      [...releases, resumeAntiEntropy].forEach((release) => release());
      await outcome;

      await returnAfterSweep(stage.cluster, away);
    },
  ),
  ...["touch", "write"].map((kind) =>
    interleaving(
      `proposal-after-expired-${kind}`,
      `does not finish a proposal that returns after a later ${kind} has expired`,
      async (stage, [first, , away, proposer]) => {
        await put(first, { key: KEY, w: "all", ttlMs: MINUTE_MS });
        const resumeAntiEntropy = stage.holdAntiEntropy();
        await stage.interrupt(proposer, { kind: "touch" }, { step: "accept", reaching: [away] });
        await away.stop();
        resumeAntiEntropy();

        const options = { w: "quorum", ttlMs: 2 * MINUTE_MS } as const;
        await (kind === "touch"
          ? first.replicator.coordinator.execute(
              { op: "touch", key: KEY, ttlMs: options.ttlMs },
              options,
            )
          : put(first, { key: KEY, ...options }));
        // The value and the registers expire, and then a short tombstone would be purged.
        for (const durationMs of [20 * MINUTE_MS, 3 * HOUR_MS]) {
          skipTime(durationMs);
          await sleep(3 * SECOND_MS);
        }
        const isKept = (await first.map.reader.read(KEY, "header")) !== undefined;
        invariant(
          isKept === (kind === "touch"),
          "Only an unconditional write may leave a short tombstone",
        );

        await returnAfterSweep(stage.cluster, away);
      },
    ),
  ),
  interleaving(
    "proposal-older-than-grace",
    "gives a full grace period to a proposal that is finished long after its value expired",
    async (stage, [first, , , proposer]) => {
      stage.hold("write", proposer);
      const options = { w: "quorum", ttlMs: MINUTE_MS, request: requestWithin(STEP_MS) } as const;
      await Promise.allSettled([put(proposer, { key: KEY, ifNoneMatch: "*", ...options })]);

      skipTime(8 * DAY_MS);
      await sleep(3 * SECOND_MS);
      skipTime(2 * HOUR_MS);
      await sleep(3 * SECOND_MS);

      const tombstone = await first.map.reader.read(KEY, "header");
      invariant(tombstone !== undefined, "The tombstone has not had its grace period");
      await assertRegistersDisappear(stage.cluster);
    },
  ),
  {
    id: "create-after-purge",
    title: "gives a key that is created again a greater version than its purged tombstone",
    size: 3,
    async run(_cluster, [first]) {
      // A short tombstone is purged soonest if its value expires just before a full hour.
      skipTime(58 * MINUTE_MS);
      await sleep(3 * SECOND_MS);
      const purged = await put(first, { key: KEY, w: "all", ttlMs: SECOND_MS });
      await sleep(3 * SECOND_MS);
      skipTime(62 * MINUTE_MS);
      await sleep(3 * SECOND_MS);
      invariant((await first.map.reader.read(KEY, "header")) === undefined, "Nothing was purged");

      const { version } = await put(first, { key: KEY, w: "all", ifNoneMatch: "*" });
      invariant(version > purged.version, `The version went from ${purged.version} to ${version}`);
    },
  },
];

/** Leaves an increment that a quorum has accepted only on the intact replica, which is stopped. */
async function loseAcceptedIncrement(
  stage: Stage,
  nodes: Record<"damaged" | "intact" | "outdated" | "proposer", SimulatedNode>,
): Promise<void> {
  const { damaged, intact, outdated, proposer } = nodes;
  await outdated.stop();
  const start = damaged.disk.batchCount;
  await stage.interrupt(proposer, INCREMENT, { step: "write", reaching: [] });
  await intact.stop();
  await damaged.stop();
  damaged.disk = damaged.disk.copy({ start, count: Infinity });
  await damaged.start();
  await outdated.start();
  await sleep(2 * SECOND_MS);
}

/** Stalls the last read of a replica's next promise, until the returned latch is opened. */
function pauseNextVote({ map: { reader } }: SimulatedNode): Latch {
  const readAll = reader.readAll.bind(reader);
  const latch = new Latch();

  Object.assign(reader, {
    async readAll(...args: Parameters<typeof readAll>) {
      const records = await readAll(...args);
      if (!latch.isReached && args[0].includes(KEY) && args[1] === "entry") {
        await latch.pass();
      }
      return records;
    },
  });
  return latch;
}

/** Holds back the Accept of an increment until a competitor has finished, and a step after that. */
async function acceptAfterCompetitor(
  stage: Stage,
  [proposer, competitor]: [SimulatedNode, SimulatedNode],
  step: () => Promise<void>,
): Promise<void> {
  const release = stage.hold("accept", proposer);
  const { outcome } = await stage.begin(proposer, INCREMENT);
  await stage.expect(competitor, INCREMENT, 1);
  await step();
  release();
  await outcome;
}

/** Starts a replica after the others have removed their registers, and lets it sweep its own. */
async function returnAfterSweep(cluster: SimulatedCluster, node: SimulatedNode): Promise<void> {
  await expireRegisters(cluster);
  await sleep(5 * SECOND_MS);
  await node.start();
  await sleep(3 * SECOND_MS);
  await assertRegistersDisappear(cluster);
}
