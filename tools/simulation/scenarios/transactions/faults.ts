// Transactions with full disks, wrong clocks, keys without a quorum, and random competitors.
import { decode, encodeUnchecked, type Entry, internalKey, type Proposal } from "@dnd/protocol";
import { ClientRequest } from "@dnd/replication";
import { nextVersion, versionTime, withBallot } from "@dnd/store/replica";
import type { SimulatedCluster } from "../../cluster/cluster.ts";
import { tolerateFault } from "../../cluster/errors.ts";
import { assertBecomesHealthy } from "../../cluster/health.ts";
import type { SimulatedNode } from "../../cluster/node.ts";
import { assertNoIntents, assertRegistersDisappear, registersOf } from "../../cluster/registers.ts";
import { Race } from "../../history/race.ts";
import { randomClient } from "../../history/repeating_client.ts";
import { invariant } from "../../invariant_violation.ts";
import { chance, pick, randomInt } from "../../prng.ts";
import { HOUR_MS, MINUTE_MS, SECOND_MS, sleep } from "../../virtual_time.ts";
import { keysStoredOnlyOn, rankNodes } from "../fixtures.ts";
import { sendPaxos } from "../interleaving.ts";
import type { Scenario } from "../scenario.ts";
import {
  add,
  assertValues,
  read,
  RECOVERY_MS,
  STEP_MS,
  transaction,
  transactionScenario,
  TransactionStage,
  write,
} from "./stage.ts";

export const FAULT_SCENARIOS: readonly Scenario[] = [
  ...["key", "record"].map((part) =>
    transactionScenario(
      `full-${part}`,
      `refuses a transaction for good if the disks of its ${part} are full, and still deletes`,
      async (stage, { x, y, onX, onY, coordinator, rival }) => {
        await stage.expect(rival, transaction(add(x), add(y)), 1, 1);
        const full = (part === "key" ? onY : onX).slice(1);
        setFull(full, true);

        const { status } = await stage.call(coordinator, transaction(read(x), add(y)));
        invariant(status === "not-applied", `A transaction without space is ${status}`);
        await stage.expect(rival, transaction(write(x), write(y)), undefined, undefined);
        await stage.finish();
        setFull(full, false);
      },
    ),
  ),
  transactionScenario(
    "full-before-decision",
    "aborts a transaction whose disks fill before its decision, and so leaves no intent",
    async (stage, { x, y, onX, coordinator, rival }) => {
      const release = stage.hold("decide");
      await stage.begin(coordinator, transaction(add(x), add(y)));
      setFull(onX, true);
      release();

      await stage.finish();
      await stage.expect(rival, add(y), 1);
    },
  ),
  transactionScenario(
    "invalid-decision",
    "refuses a decision that no settler could commit",
    async (stage, { x, y, onX, coordinator, rival }) => {
      const request = transaction(add(x), add(y));
      await stage.interrupt(coordinator, request, { step: "decide", reaching: [] });
      const intents = (await registersOf(onX[0])).map(
        ({ value = new Uint8Array() }) => decode("Proposal", value).lock,
      );
      const record = intents.find((intent) => intent !== undefined)?.record ?? "";

      const version = nextVersion(Date.now());
      const decisionOf = (entry: Entry) =>
        encodeUnchecked("Decision", { keys: [{ key: entry.key, entry, receipts: [] }] });
      const decisions = [
        decisionOf({ key: x, version: "no version" }),
        decisionOf({
          key: internalKey("p", x),
          version: nextVersion(Date.now() + HOUR_MS),
          value: new Uint8Array(),
        }),
      ];
      for (const decision of decisions) {
        const ballot = nextVersion(Date.now());
        const entry = { key: record, version: withBallot(version, ballot) };
        const proposal: Proposal = { entry, attempts: [], decision };
        const [vote] = await Promise.allSettled([
          sendPaxos(onX[0], { key: record, ballot, proposal }),
        ]);
        invariant(vote.status === "rejected", "An acceptor has voted on an invalid decision");
      }
      await stage.expect(rival, add(x), 1);
    },
  ),
  transactionScenario(
    "unavailable-commit",
    "names no other key in the errors of a transaction that cannot be committed",
    async (stage, { x, y, onY, coordinator, rival }) => {
      const release = stage.hold("decide");
      const increment = (key: string) => ({ op: "increment", key }) as const;
      const [first, second] = [x, y].map((key) => keyBeside(stage.cluster, key)) as [
        string,
        string,
      ];
      const errorOf = (call: Promise<unknown>) => call.then(() => "", String);
      const shared = errorOf(coordinator.replicator.coordinator.execute(increment(first)));
      coordinator.replicator.coordinator
        .transact([first, second].map(increment))
        .catch(tolerateFault);
      await sleep(STEP_MS);
      onY.forEach((node) => node.crash());
      release();

      const waiting = errorOf(rival.replicator.coordinator.execute(increment(first)));
      for (const message of await Promise.all([shared, waiting])) {
        invariant(message !== "" && !message.includes(second), `An update has got "${message}"`);
      }
      await stage.cluster.startAll();
      await stage.finish(15 * SECOND_MS);
    },
  ),
  transactionScenario(
    "record-out-of-reach",
    "answers a read of a pending key as degraded, or at once at `one`, if it cannot be settled",
    async (stage, { x, y, onX, onY, coordinator, rival }) => {
      const request = transaction(add(x), add(y));
      await stage.interrupt(coordinator, request, { step: "write", reaching: onY });
      onX.forEach((node) => node.crash());

      for (const r of ["one", undefined] as const) {
        const request = new ClientRequest();
        const entry = await rival.replicator.coordinator.execute(
          { op: "get", key: y },
          { r, request },
        );
        invariant(entry !== undefined, "The read has missed the committed value");
        invariant(request.isDegraded === (r === undefined), `isDegraded is wrong at ${r}`);
      }
      await stage.cluster.startAll();
      await stage.finish(15 * SECOND_MS);
    },
  ),
  {
    id: "transaction-after-degraded-write",
    title: "keeps a transaction whole when an earlier degraded write of one key arrives",
    size: 3,
    async run(cluster, [isolated, coordinator]) {
      const stage = new TransactionStage(cluster, ["x", "y"]);
      await stage.expect(coordinator, transaction(add("x"), add("y")), 1, 1);
      await sleep(STEP_MS);
      cluster.network.isolate([isolated]);
      await isolated.replicator.coordinator.execute({ op: "delete", key: "x" });
      await stage.expect(coordinator, transaction(add("x"), add("y")), 2, 2);

      cluster.network.heal();
      await assertBecomesHealthy(cluster.nodes);
      await stage.verify(isolated);
    },
  },
  transactionScenario(
    "full-after-decision",
    "commits a transaction once the disks that filled after its decision have space",
    async (stage, { x, y, onX, onY, coordinator, rival }) => {
      await stage.interrupt(coordinator, transaction(add(x), add(y)), {
        step: "write",
        reaching: onX,
      });
      setFull(onY, true);
      await stage.call(rival, read(x));
      await stage.expect(rival, read(y), undefined);
      await sleep(RECOVERY_MS);

      setFull(onY, false);
      await stage.finish(5 * SECOND_MS);
      await stage.expect(rival, read(y), 1);
    },
  ),
  transactionScenario(
    "full-with-intent",
    "resolves the intent on a key whose disks are full, after its coordinator has died",
    async (stage, { x, y, coordinator, rival }) => {
      await stage.expect(rival, transaction(add(x), add(y)), 1, 1);
      setFull(stage.cluster.nodes, true);
      await stage.interrupt(coordinator, transaction(write(x), write(y)), {
        step: "decide",
        reaching: [],
      });

      await stage.finish();
      await stage.expect(rival, transaction(write(x), write(y)), undefined, undefined);
    },
  ),
  transactionScenario(
    "wrong-clock",
    "does not pass the ballot of a wrong clock on to the other keys of a transaction",
    async (stage, { x, y, onX, onY, coordinator, rival }) => {
      const ballot = nextVersion(Date.now() + 3 * HOUR_MS);
      await Promise.all(onX.map((node) => sendPaxos(node, { key: x, ballot })));

      await stage.expect(coordinator, transaction(add(x), add(y)), 1, 1);
      await stage.expect(rival, transaction(add(y), add(x)), 2, 2);
      for (const node of onY) {
        const ahead = (await registersOf(node)).filter(
          ({ version }) => versionTime(version) > Date.now() + MINUTE_MS,
        );
        invariant(ahead.length === 0, `The wrong time has reached ${ahead[0]?.key}`);
      }
    },
  ),
  ...["down", "full"].map((fault) =>
    transactionScenario(
      `shared-round-with-${fault}-key`,
      `fails only those members of a shared round that need a key whose replicas are ${fault}`,
      async (stage, { x, y, onY, coordinator }) => {
        const failing = onY.slice(1);
        failing.forEach((node) => (fault === "down" ? node.crash() : (node.isDiskFull = true)));

        const [first, needy, last] = await Promise.all([
          stage.call(coordinator, add(x)),
          stage.call(coordinator, transaction(add(x), add(y))),
          stage.call(coordinator, transaction(add(x), read(x))),
        ]);
        assertValues(first, [1]);
        invariant(needy.status === "not-applied", `The transaction is ${needy.status}`);
        assertValues(last, [2, 2]);

        await stage.cluster.startAll();
        await sleep(RECOVERY_MS);
      },
    ),
  ),
  {
    id: "transaction-contention",
    title: "serializes competing transactions and operations of every kind, and fails none",
    size: 6,
    replicationFactor: 3,
    groups: [..."aaabbb"],
    async run({ nodes }, [first]) {
      const race = new Race({ keyCounts: [2, 3] });
      const clients = [...nodes, first].map(async (node) => {
        for (let count = 0; count < 25; count++) {
          await race.call(node);
        }
      });
      await Promise.all(clients);

      await race.verify(first);
      const failures = race.count("unknown") + race.count("not-applied");
      invariant(failures === 0, `${failures} requests failed on a healthy cluster`);
    },
  },
  raceScenario("late-messages", "messages are late, and nodes crash", async (cluster) => {
    const randomDelayMs = () => (chance(1 / 4) ? randomInt(randomInt(400)) : 0);
    cluster.network.serviceDelayMs = randomDelayMs;
    cluster.network.responseDelayMs = randomDelayMs;
    await sleep(randomInt(SECOND_MS));
    await cluster.startAll();
    pick(cluster.nodes).crash();
  }),
  raceScenario("filling-disks", "disks fill and empty", async ({ nodes }) => {
    pick(nodes).isDiskFull = chance(1 / 3);
    await sleep(randomInt(200));
  }),
  raceScenario("moving-partitions", "partitions move", async ({ nodes }) => {
    await pick(nodes).replicator.membership.setReplicationFactor(pick([1, 2, 3, 4]));
    await sleep(randomInt(5 * SECOND_MS));
  }),
];

/** Defines a scenario in which clients compete for a few keys while one fault repeats. */
function raceScenario(
  id: string,
  condition: string,
  injectFault: (cluster: SimulatedCluster) => Promise<void>,
): Scenario {
  return {
    id: `transaction-race-${id}`,
    title: `stays strictly serializable while ${condition}`,
    size: 5,
    replicationFactor: 3,
    async run(cluster, [first]) {
      const { nodes, network } = cluster;
      const race = new Race({ keyCounts: [2, 2, 3] });
      const endsAt = Date.now() + 15 * SECOND_MS;
      const repeat = async (step: () => Promise<unknown>) => {
        while (Date.now() < endsAt) {
          await step();
        }
      };
      network.maxLatencyMs = 3;

      const clients = nodes.map(() => {
        const client = randomClient(() => nodes);
        return repeat(async () => {
          await sleep(randomInt(100));
          const node = pick(nodes.filter(({ isUp }) => isUp));
          await race.call(node, pick([150, SECOND_MS]), chance(1 / 4) ? client : undefined);
        });
      });
      await Promise.all([...clients, repeat(() => injectFault(cluster))]);

      network.serviceDelayMs = network.responseDelayMs = () => 0;
      setFull(nodes, false);
      await cluster.startAll();
      await assertBecomesHealthy(nodes);
      await assertNoIntents(nodes, 5 * SECOND_MS);
      await race.verify(first);
      await assertRegistersDisappear(cluster);
    },
  };
}

/** Returns another key with the same replicas, which is in no history. */
function keyBeside(cluster: SimulatedCluster, key: string): string {
  return keysStoredOnlyOn(cluster, rankNodes(cluster, key).slice(0, 3))[0] as string;
}

function setFull(nodes: readonly SimulatedNode[], isFull: boolean): void {
  for (const node of nodes) {
    node.isDiskFull = isFull;
  }
}
