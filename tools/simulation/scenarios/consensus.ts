// Read-modify-writes at `quorum`: competing proposers, unfinished rounds, and unconditional writes.
import type { KeyVersion } from "@dnd/protocol";
import {
  createEntry,
  derivedVersion,
  nextVersion,
  withBallot,
  withoutBallot,
} from "@dnd/store/replica";
import type { SimulatedNode } from "../cluster/node.ts";
import { assertFitForClients } from "../cluster/registers.ts";
import type { Operation } from "../history/specification.ts";
import { Race } from "../history/race.ts";
import { invariant } from "../invariant_violation.ts";
import { HOUR_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { KEY, put, rankNodes } from "./fixtures.ts";
import { create, INCREMENT, interleaving, READ, sendPaxos, STEP_MS } from "./interleaving.ts";
import type { Scenario } from "./scenario.ts";

const PUT: Operation = { kind: "write", value: 1 };

export const CONSENSUS_SCENARIOS: readonly Scenario[] = [
  {
    id: "contention",
    title: "linearizes competing operations of every kind, and fails none of them",
    size: 5,
    replicationFactor: 3,
    async run({ nodes }, [first]) {
      const race = new Race();
      const clients = [...nodes, ...nodes.slice(0, 2)].map(async (node) => {
        for (let count = 0; count < 50; count++) {
          await race.call(node);
        }
      });
      await Promise.all(clients);

      await race.verify(first);
      const failures = race.count("unknown") + race.count("not-applied");
      invariant(failures === 0, `${failures} operations failed on a healthy cluster`);
    },
  },
  {
    id: "match-after-update",
    title: "matches the result of an update by the version that its client has seen",
    size: 3,
    async run(_cluster, [first, second]) {
      const { version } = await put(first, { key: KEY, ifNoneMatch: "*" });
      const { version: next } = await put(second, { key: KEY, ifMatch: "*" });

      for (const [seen, expected] of [
        [version, "rejected"],
        [next, "fulfilled"],
      ] as const) {
        const write = put(first, { key: KEY, ifMatch: withoutBallot(seen) });
        const [{ status }] = await Promise.allSettled([write]);
        invariant(status === expected, `A write with If-Match ${seen} was ${status}`);
      }
    },
  },
  {
    id: "hot-key",
    title: "counts every increment once, and fails none, while all nodes compete for one key",
    size: 8,
    replicationFactor: 3,
    async run({ nodes }) {
      const counter = new SharedCounter();
      await counter.incrementUntil(sleep(10 * SECOND_MS), nodes);
      counter.verify();
    },
  },
  {
    id: "contention-with-cut-link",
    title: "counts every increment once while two replicas cannot reach each other",
    size: 3,
    async run({ network, nodes }, [first, second]) {
      network.cutLink(first, second);
      const counter = new SharedCounter();
      await counter.incrementUntil(sleep(8 * SECOND_MS), nodes);
      counter.verify();
    },
  },
  {
    id: "rolling-restart",
    title: "counts every increment once, and fails none, while its replicas restart in turn",
    size: 5,
    replicationFactor: 3,
    async run(cluster) {
      const ranking = rankNodes(cluster, KEY);
      const restartReplicas = async () => {
        for (const replica of ranking.slice(0, 3)) {
          await cluster.shutDown(replica);
          await sleep(SECOND_MS);
          await replica.start();
          do {
            await sleep(SECOND_MS);
          } while (!replica.replicator.status.hasCaughtUp);
        }
      };

      const counter = new SharedCounter();
      await counter.incrementUntil(restartReplicas(), [...ranking.slice(3), ...ranking.slice(3)]);
      counter.verify();
    },
  },
  {
    // The median does not correct an offset this small, but it is many round trips long.
    id: "slow-proposer",
    title: "does not starve a proposer whose clock is behind",
    size: 3,
    clockOffsetsMs: [-900, 0, 0],
    async run(_cluster, [slow, busy]) {
      const counter = new SharedCounter();
      const slowClient = async () => {
        for (let count = 0; count < 10; count++) {
          await sleep(STEP_MS);
          await counter.increment(slow);
        }
      };

      await counter.incrementUntil(slowClient(), [busy]);
      counter.verify();
    },
  },
  {
    id: "invisible-registers",
    title: "shows clients neither registers nor ballots",
    size: 4,
    replicationFactor: 3,
    async run(cluster) {
      const [first, , , outsider] = rankNodes(cluster, KEY);
      const seen: KeyVersion[] = [];
      outsider.replicator.changeFeed.on("change", (changes) => seen.push(...changes));
      await outsider.replicator.changeFeed.subscribe();

      const entry = await put(first, { key: KEY, w: "all", ifNoneMatch: "*" });
      await sleep(2 * SECOND_MS);
      invariant(seen.length === 1, `One create caused ${seen.length} changes`);

      for (const { replicator } of [first, outsider]) {
        const page = await replicator.coordinator.list({
          prefix: "",
          after: "",
          limit: 9,
          includeValues: true,
        });
        const records = [
          await replicator.coordinator.execute({ op: "get", key: KEY }),
          await replicator.coordinator.execute({ op: "get", key: KEY }, { r: "quorum" }),
          await replicator.changeFeed.fetchEntry({ key: KEY, storedVersion: entry.version }),
          ...(await replicator.status.inspectKey(KEY)).map((report) =>
            "header" in report ? report.header : undefined,
          ),
        ];
        seen.push(...page.entries, ...records.filter((record) => record !== undefined));
      }
      [entry, ...seen].forEach(assertFitForClients);
      invariant(first.map.size === 1, `One key counts as ${first.map.size}`);
    },
  },
  interleaving(
    "unfinished-proposal",
    "finishes a proposal before it reports a failed precondition that depends on it",
    async (stage, [, , , proposer, other]) => {
      await stage.interrupt(proposer, create(1), { step: "write", reaching: [] });
      await stage.call(other, create(2));
      await stage.expect(other, READ, 1);
    },
  ),
  interleaving(
    "slow-commit",
    "responds only once a quorum read would return the result",
    async (stage, [first, , , proposer]) => {
      const release = stage.hold("write", proposer);
      const { outcome } = await stage.begin(proposer, INCREMENT);
      await stage.call(first, READ);
      release();
      await outcome;
    },
  ),
  interleaving(
    "timeout-after-accept",
    "does not report an operation as not applied once it has been proposed",
    async (stage, [first, second, third, proposer]) => {
      stage.hold("accept", proposer, [second, third]);
      await stage.call(proposer, INCREMENT, STEP_MS);
      await stage.expect(first, INCREMENT, 2);
    },
  ),
  interleaving(
    "refusal-after-own-attempt",
    "supersedes its own earlier attempt before it reports that the key has expired",
    async (stage, [first, second, third, proposer]) => {
      stage.holdAntiEntropy();
      const overwritten = await put(first, { key: KEY, w: "all" });
      await put(first, { key: KEY, w: "all", ttlMs: SECOND_MS });
      const release = stage.hold("accept", proposer);
      const { outcome } = await stage.begin(proposer, { kind: "touch" });

      // A competitor that has read the overwritten value outbids the touch. Its proposal reaches
      // one replica, where it hides the touch from the retry.
      const ballot = nextVersion(Date.now());
      const entry = { ...overwritten, version: withBallot(overwritten.version, ballot) };
      const proposal = { entry, attempts: [], hasStoredBase: true };
      await Promise.all([first, second].map((node) => sendPaxos(node, { key: KEY, ballot })));
      await sendPaxos(first, { key: KEY, ballot, proposal });
      stage.hold("prepare", proposer, [third]);
      await sleep(SECOND_MS);
      release();

      const { status } = await outcome;
      invariant(status === "refused", `The touch of an expired key is ${status}`);
      first.crash();
      await stage.expect(second, create(2), 2);
    },
  ),
  interleaving(
    "losing-proposal",
    "hides a proposal from reads while a competitor can still overrule it",
    async (stage, [first, second, third, loser, winner]) => {
      stage.holdAntiEntropy();
      await stage.interrupt(loser, create(1), { step: "accept", reaching: [first] });

      const releases = [stage.hold("prepare", winner, [first]), stage.hold("accept", winner)];
      const { outcome } = await stage.begin(winner, create(2));
      await Promise.all([first, second, third].map((node) => stage.call(node, READ)));
      releases.forEach((release) => release());
      await outcome;
    },
  ),
  ...Object.entries({ write: PUT, commit: create(1) }).map(([name, operation]) =>
    interleaving(
      `refusal-from-partial-${name}`,
      `completes a partial ${name} before it reports a failed precondition that depends on it`,
      async (stage, [first, , third, writer, outsider]) => {
        stage.holdAntiEntropy();
        await stage.interrupt(writer, operation, { step: "write", reaching: [first] });
        // A replica would refuse without a round.
        stage.hold("prepare", outsider, [third]);
        await stage.call(outsider, create(2));
        first.crash();
      },
    ),
  ),
  interleaving(
    "abandoned-command",
    "drops a command whose client has given up, and completes the rest of its batch",
    async (stage, [, , , proposer]) => {
      const release = stage.hold("prepare", proposer);
      const abandoned = stage.call(proposer, create(5), STEP_MS);
      await Promise.all([stage.expect(proposer, INCREMENT, 1), sleep(2 * STEP_MS).then(release)]);

      const { status } = await abandoned;
      invariant(status === "not-applied", `A command that was never proposed is ${status}`);
    },
  ),
  interleaving(
    "abandoned-during-write-back",
    "drops a command whose client gives up while its batch is writing an entry back",
    async (stage, [first, , , writer]) => {
      stage.holdAntiEntropy();
      await stage.interrupt(writer, PUT, { step: "write", reaching: [first] });

      setTimeout(stage.hold("write", first), 2 * STEP_MS);
      await Promise.all([stage.call(first, INCREMENT, STEP_MS), stage.expect(first, INCREMENT, 2)]);
    },
  ),
  interleaving(
    "late-accept",
    "keeps a delete when the Accept of an abandoned create arrives after it",
    async (stage, [first, , , proposer]) => {
      const release = stage.hold("accept", proposer);
      await stage.call(proposer, create(5), STEP_MS);
      await stage.call(first, { kind: "write" });
      release();
      await sleep(STEP_MS);
      await stage.expect(first, INCREMENT, 1);
    },
  ),
  interleaving(
    "forgotten-attempt",
    "does not repeat an operation whose attempt a much later ballot has stopped listing",
    async (stage, [first, second, third, proposer]) => {
      const release = stage.hold("accept", proposer, [second, third]);
      const { outcome } = await stage.begin(proposer, INCREMENT);

      await sendPaxos(first, { key: KEY, ballot: nextVersion(Date.now() + HOUR_MS) });
      await stage.expect(first, { kind: "increment", by: 10 }, 11);
      release();
      await outcome;
    },
  ),
  {
    id: "write-after-fast-clock",
    title: "supersedes a write that a fast clock has dated, through a node that is no replica",
    size: 4,
    replicationFactor: 3,
    async run(cluster) {
      const [first, second, , outsider] = rankNodes(cluster, KEY);
      const early = createEntry({ key: KEY, value: Buffer.from("0") }, Date.now() + HOUR_MS);
      await Promise.all([first, second].map(({ map }) => map.merge([early])));

      const { version } = await put(outsider, { key: KEY, w: "quorum" });
      invariant(version > early.version, "An acknowledged write was lost");
    },
  },
  {
    id: "state-from-the-future",
    title: "supersedes an update at the level `one` that a fast clock has dated",
    size: 3,
    async run({ nodes }, [first]) {
      const entry = createEntry({ key: KEY, value: Buffer.from("0") }, Date.now());
      const version = derivedVersion(Date.now() + HOUR_MS, entry.version);
      await Promise.all(nodes.map(({ map }) => map.merge([{ ...entry, version }])));

      await first.replicator.coordinator.execute(
        { op: "increment", key: KEY, by: 1 },
        { w: "quorum" },
      );
      const stored = await first.replicator.coordinator.execute(
        { op: "get", key: KEY },
        { r: "quorum" },
      );
      invariant(stored?.version !== version, "An acknowledged increment was lost");
    },
  },
];

/** A counter whose increments must all succeed, and return the numbers from 1 without a gap. */
class SharedCounter {
  readonly #counts: number[] = [];

  async increment({ replicator }: SimulatedNode): Promise<void> {
    const { entry } = await replicator.coordinator.execute(
      { op: "increment", key: KEY, by: 1 },
      { w: "quorum" },
    );
    this.#counts.push(Number(Buffer.from(entry.value ?? [])));
  }

  /** Runs one client on each of these nodes until a promise resolves. */
  async incrementUntil(end: Promise<void>, nodes: readonly SimulatedNode[]): Promise<void> {
    let hasEnded = false;
    const clients = nodes.map(async (node) => {
      while (!hasEnded) {
        await this.increment(node);
      }
    });
    await Promise.all([end.then(() => (hasEnded = true)), ...clients]);
  }

  verify(): void {
    const counts = this.#counts.toSorted((a, b) => a - b);
    const isComplete = counts.every((count, position) => count === position + 1);
    invariant(isComplete, `The increments returned ${counts.join()}`);
  }
}
