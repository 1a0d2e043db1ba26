// Transactions in backups, and in the copies that fill a new node. These scenarios test backup/ of
// @dnd/replication.
import { DndError, JSON_TYPE } from "@dnd/api";
import {
  decode,
  encode,
  type Entry,
  type JournalPage,
  PARTITION_COUNT,
  partitionOf,
  recordKey,
  type RpcName,
} from "@dnd/protocol";
import { rollForward, type TransactionOperation } from "@dnd/replication";
import { nextVersion, withBallot } from "@dnd/store/replica";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { tolerateFault } from "../cluster/errors.ts";
import { growTo, seedKeys } from "../cluster/growth.ts";
import { skipHours } from "../cluster/hours.ts";
import type { Rpc } from "../cluster/network.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { assertRegistersShrink } from "../cluster/registers.ts";
import { invariant } from "../invariant_violation.ts";
import { chance, pick, randomInt } from "../prng.ts";
import { abortAfter, MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertFails, assertStored } from "./assertions.ts";
import { put, textEntry } from "./fixtures.ts";
import { type Scenario, withFiles } from "./scenario.ts";
import { BALLAST, stepsOf } from "./transactions/stage.ts";

/** The first node of each group is backed up. */
const GROUPS = { size: 4, replicationFactor: 2, groups: ["red", "blue", "red", "blue"] } as const;

const CLIENT_RPCS: readonly RpcName[] = ["Paxos", "Read", "ListRecords", "Heartbeat"];

const add = (key: string, by = 1) => ({ op: "increment", key, by }) as const;

/** A node fills its peers while it has the intents and the decision of a dead coordinator. */
const BOOTSTRAP: Scenario = {
  id: "bootstrap-keeps-intents",
  title: "finishes a decided transaction on the nodes that have copied its partitions",
  size: 1,
  replicationFactor: 3,
  async run(cluster, [source]) {
    // With this many keys, a node that gets no files begins with a bulk copy.
    await seedKeys(cluster, 1_500);
    const ballot = nextVersion(Date.now());
    const record = recordKey(partitionOf("a"), ballot);
    const version = withBallot(ballot, ballot);
    const keys = ["a", "b"].map((key) => ({ key, entry: { ...textEntry(key), version } }));
    const intent = { record, patienceMs: MINUTE_MS };
    const outcome = { entry: { key: record, version }, decision: encode("Decision", { keys }) };
    const messages = [
      ...keys.map(({ key }) => ({ key, ballot, proposal: { lock: intent } })),
      { key: record, ballot, proposal: outcome },
    ];
    await source.replicator.handleRpc("Paxos", encode("PaxosRequest", { messages }));

    await growTo(cluster, 3);
    assertStored(cluster.nodes, { key: "a", value: undefined });
    source.crash();
    await sleep(MINUTE_MS);
    keys.forEach(({ key }) => assertStored(cluster.nodes.slice(1), { key, value: "value" }));
  },
};

export const BACKUP_TRANSACTION_SCENARIOS: readonly Scenario[] = [
  transfers("backup-transfers", { size: 3, replicationFactor: 3 }, 1),
  transfers("backup-transfers-in-groups", GROUPS, 2),
  BOOTSTRAP,
  withFiles(BOOTSTRAP),
  {
    id: "backup-chains",
    title: "restores what the transactions in a backup build on, and none from after it",
    ...GROUPS,
    async run(_, [red, blue]) {
      const [first, second, read, other, deleted, expiring, late] = keysOn(red, 7);
      const [chained, checked, overwritten, failed] = keysOn(blue, 4);
      const keys = [first, second, read, other, deleted, expiring, late];
      await transact(red, add(deleted));
      const older = await backUp(red, keys);

      await transact(red, add(first), add(second));
      await transact(red, add(second), add(chained));
      await transact(red, add(read), add(other));
      await transact(red, { op: "check", key: read, ifMatch: "*" }, add(checked));
      const lease = { op: "put", ...textEntry(expiring, "7"), ttlMs: MINUTE_MS } as const;
      await transact(red, { op: "delete", key: deleted }, lease, add(overwritten));
      await put(red, { key: overwritten, w: "quorum" });
      const newer = await backUp(blue, [chained, checked, overwritten], async () => {
        await sleep(10);
        await transact(red, add(late), add(failed));
      });
      // A write from a fast clock, which has reached only this copy.
      newer.entries.push({ ...textEntry(failed), version: nextVersion(Date.now() + MINUTE_MS) });

      const restored = await restore([older, newer]);
      const counts = keys.map((key) => countOf(restored.get(key))).join();
      invariant(counts === "1,2,1,1,0,7,0", `The restored counts are ${counts}`);
      invariant(restored.get(expiring)?.expiresAt !== undefined, "A value has lost its TTL");
    },
  },
  {
    id: "backup-skips-ended",
    title: "reads no transaction for a full backup that had ended before",
    size: 3,
    replicationFactor: 3,
    async run(_, [node]) {
      await transact(node, add("a"), add("b"));
      await sleep(SECOND_MS);
      const backup = await backUp(node, ["a", "b"], async () => {
        await transact(node, add("a"), add("c"));
      });

      const decisions = backup.pages.flatMap((page) => page.decisions);
      const journal = decisions.map(({ keys }) => keys.map(({ key }) => key).join("+")).join();
      invariant(journal === "a+c", `The journal has the transactions ${journal}`);
      const restored = await restore([backup]);
      invariant(countOf(restored.get("b")) === 1, "An ended transaction is missing");
    },
  },
  {
    id: "backup-ended-between-files",
    title: "completes an older partial backup from a transaction that ended before a newer one",
    ...GROUPS,
    async run(_, [red, blue]) {
      const [[redKey], [blueKey]] = [keysOn(red, 1), keysOn(blue, 1)];
      const older = await backUp(red, [redKey]);
      await transact(blue, add(blueKey), add(redKey));
      await sleep(SECOND_MS);

      const restored = await restore([older, await backUp(blue, [blueKey])]);
      invariant(countOf(restored.get(redKey)) === 1, "Half of the transaction is missing");
    },
  },
  {
    id: "backup-pins-records",
    title: "keeps the values of records while a backup runs, and no longer",
    size: 3,
    async run({ nodes }, [node, peer]) {
      const backup = await backUp(node, [], async () => {
        await transact(peer, add("a"), BALLAST);
        await sleep(MINUTE_MS);
      });

      invariant(backup.pages[0]?.decisions.length === 1, "The journal lacks the transaction");
      await assertRegistersShrink(nodes, 15 * SECOND_MS);
    },
  },
  {
    id: "backup-pins-between-files",
    title: "keeps the values of records for the other copies of a partial backup",
    ...GROUPS,
    async run({ nodes }, [red, blue]) {
      const keys = [...keysOn(red, 1), ...keysOn(blue, 1)];
      const older = await backUp(red, keys);
      await transact(blue, ...keys.map((key) => add(key)), BALLAST);
      await sleep(4 * MINUTE_MS);

      assertCounts(await restore([older, await backUp(blue, keys)]), keys, 1);
      await assertRegistersShrink(nodes, 6 * MINUTE_MS);
    },
  },
  {
    id: "backup-loses-pin",
    title: "fails a backup whose pin has run out, if a record has shrunk",
    size: 3,
    async run(cluster, [node, peer]) {
      const backup = backUp(node, [], async () => {
        await transact(peer, add("a"), BALLAST);
        cluster.network.isolate([node]);
        await assertRegistersShrink([peer], 20 * SECOND_MS);
        cluster.network.heal();
        await sleep(20 * SECOND_MS);
      });
      await assertFails(backup, "timeout");
    },
  },
  {
    id: "backup-without-pin",
    title: "fails a backup that could not place its pin, if a transaction has run",
    size: 3,
    async run(cluster, [node, peer]) {
      refuse(cluster, (rpc) => stepsOf(rpc).includes("end"));
      const backup = backUp(node, [], async () => {
        cluster.network.heal();
        await transact(peer, add("a"), add("b"));
      });
      await assertFails(backup, "quorum-unavailable");
    },
  },
  {
    id: "backup-fast-clock",
    title: "restores a transaction whole whose keys are dated ahead",
    ...GROUPS,
    async run({ nodes }, [red, blue]) {
      const keys = [...keysOn(red, 1), ...keysOn(blue, 1)];
      const ahead = nextVersion(Date.now() + 2 * MINUTE_MS);
      const version = withBallot(ahead, ahead);
      for (const node of nodes) {
        const own = keys.filter((key) => isReplica(node, key));
        await node.map.merge(
          own.map((key) => ({ key, value: Buffer.from("0"), contentType: JSON_TYPE, version })),
        );
      }

      const older = await backUp(red, keys);
      await transact(red, ...keys.map((key) => add(key)));
      assertCounts(await restore([older, await backUp(blue, keys)]), keys, 1);
    },
  },
  {
    id: "backup-long-journal",
    title: "reads a journal of several pages, from groups whose pages end at different records",
    ...GROUPS,
    async run(_, [red, blue]) {
      const [redKeys, blueKeys] = [keysOn(red, 12), keysOn(blue, 12)];
      const older = await backUp(red, redKeys);
      const value = Buffer.from("1".padEnd(200_000));
      for (const [position, key] of redKeys.entries()) {
        const pair = [{ op: "put", key, value } as const, add(blueKeys[position] as string)];
        await transact(red, ...(position % 2 === 0 ? pair : pair.reverse()));
        await transact(red, ...pair.reverse());
      }

      const newer = await backUp(blue, blueKeys);
      const decisionCount = newer.pages.flatMap(({ decisions }) => decisions).length;
      invariant(newer.pages.length > 1, "The journal has only one page");
      invariant(decisionCount === 24, `The journal has ${decisionCount} of 24 transactions`);
      assertCounts(await restore([older, newer]), redKeys, 1);
    },
  },
  {
    id: "backup-mid-commit",
    title: "restores a transaction whole that was copied in the middle of its commit",
    ...GROUPS,
    async run(cluster, [red, blue]) {
      const keys = [...keysOn(red, 1), ...keysOn(blue, 1)];
      const older = await backUp(blue, keys);
      refuse(cluster, ({ name, to }) => name === "Replicate" && to === blue.id);
      const transaction = transact(red, ...keys.map((key) => add(key))).catch(tolerateFault);
      await sleep(300);
      const newer = await copy(red, keys, { afterCopy: async () => cluster.network.heal() });
      await transaction;
      assertCounts(await restore([older, newer]), keys, 1);
    },
  },
  {
    id: "backup-aborted-decision",
    title: "does not restore a decision that has lost to an abort",
    size: 3,
    async run(cluster, [node, peer]) {
      const keys = ["a", "b"];
      await transact(peer, add("a"), add("b"));
      await sleep(SECOND_MS);
      const ended = await node.replicator.listEndedRecords();
      const isOnRecord = ({ name, body }: Rpc) =>
        name === "Paxos" &&
        decode("PaxosRequest", body).messages.some(({ key }) => !keys.includes(key));
      // Only the coordinator stores its decision, and it never hears of the abort.
      const involves = ({ from, to }: Rpc) => from === node.id || to === node.id;
      refuse(
        cluster,
        (rpc) => involves(rpc) && (isOnRecord(rpc) || !CLIENT_RPCS.includes(rpc.name)),
      );
      await transact(node, add("a", 100), add("b", 100)).catch(tolerateFault);
      await transact(peer, add("a"));
      const updated = await peer.map.reader.read("a", "entry");
      invariant(updated !== undefined && countOf(updated) === 2, "The transaction is not aborted");
      await node.map.merge([updated]);

      const restored = await restore([await copy(node, keys, { ended })]);
      invariant(countOf(restored.get("b")) === 1, "An aborted transaction has been restored");
    },
  },
  {
    id: "backup-outlasts-records",
    title: "fails a backup that has outlasted the records of its transactions, and no other",
    size: 3,
    async run(cluster, [node]) {
      const idle = await backUp(node, [], () => skipHours(1));
      invariant(idle.pages.length === 0, "A cluster without transactions has a journal");

      const slow = backUp(node, [], async () => {
        await transact(node, add("a"), add("b"));
        await skipHours(1);
        cluster.nodes.forEach((each) => each.crash());
        await cluster.startAll();
        await sleep(10 * SECOND_MS);
      });
      await assertFails(slow, "timeout");
      await backUp(node, [], () => skipHours(1));
    },
  },
  {
    id: "backup-without-group",
    title: "backs up one group while another is down, unless transactions have been running",
    ...GROUPS,
    async run(_, [red, blue]) {
      await transact(red, ...[...keysOn(blue, 1), ...keysOn(red, 1)].map((key) => add(key)));
      blue.crash();
      await assertFails(backUp(red, []), "quorum-unavailable");
      await sleep(MINUTE_MS);
      await backUp(red, []);
    },
  },
];

/** @param copyCount how many of the first nodes together have all partitions */
function transfers(
  id: string,
  shape: Pick<Scenario, "size" | "replicationFactor" | "groups">,
  copyCount: number,
): Scenario {
  return {
    ...shape,
    id,
    title: `restores each transfer whole from backups under load (${id})`,
    async run({ nodes, network }) {
      const accounts = Array.from({ length: 30 }, (_, index) => `account/${index}`);
      // Lose some commits, so that a replica has part of a transaction for longer than a moment.
      const isLost = ({ name, to }: Rpc) =>
        name === "Replicate" && to === nodes[0]?.id && chance(0.3);
      refuse({ network }, (rpc) => copyCount === 1 && isLost(rpc));

      let isDone = false;
      const clients = nodes.map(async (node) => {
        while (!isDone) {
          const amount = 1 + randomInt(1_000);
          const transfer = [add(pick(accounts), -amount), add(pick(accounts), amount)];
          await transact(node, ...transfer).catch(tolerateFault);
        }
      });

      const sumOf = (entries: Iterable<Entry>) =>
        [...entries].reduce((sum, entry) => sum + countOf(entry), 0);
      for (let round = 0, tornCount = 0; tornCount < 1; round++) {
        // About one copy in twenty is torn. Each round is checked, so more rounds hide nothing.
        invariant(round < 200, "No copy has had part of a transfer");
        const backups: Backup[] = [];
        for (const node of nodes.slice(0, copyCount)) {
          await sleep(100);
          backups.push(await backUp(node, accounts));
        }
        tornCount += Number(sumOf(backups.flatMap(({ entries }) => entries)) !== 0);
        const sum = sumOf((await restore(backups)).values());
        invariant(sum === 0, `The restored accounts add up to ${sum} instead of 0`);
      }
      isDone = true;
      await Promise.all(clients);
    },
  };
}

interface Backup {
  entries: Entry[];
  pages: JournalPage[];
}

/** @param afterCopy runs before the journal is read */
async function backUp(
  node: SimulatedNode,
  keys: string[],
  afterCopy?: () => Promise<void>,
): Promise<Backup> {
  const startedAt = Date.now();
  const ended = await node.replicator.listEndedRecords();
  await node.replicator.beginBackup().pull("quorum", abortAfter(MINUTE_MS));
  return copy(node, keys, { startedAt, ended, afterCopy });
}

/** Takes a backup of some keys, without the pull. */
async function copy(
  node: SimulatedNode,
  keys: string[],
  {
    startedAt = Date.now(),
    ended,
    afterCopy,
  }: { startedAt?: number; ended?: ReadonlySet<string>; afterCopy?: () => Promise<void> } = {},
): Promise<Backup> {
  // Without the pull, the copy may lack entries of the transactions that have ended.
  if (ended === undefined) {
    const { pin } = await node.replicator.listEndedRecords();
    ended = Object.assign(new Set<string>(), { pin });
  }
  const own = keys.filter((key) => isReplica(node, key));
  const entries = (await node.map.reader.readAll(own, "entry")).flatMap((entry) => entry ?? []);
  const copiedAt = Date.now();
  await afterCopy?.();

  const pages: JournalPage[] = [];
  const isPartial = node.replicator.beginBackup().checkCoverage().length < PARTITION_COUNT;
  const options = {
    r: "quorum",
    startedAt,
    isPartial,
    ended,
    signal: abortAfter(MINUTE_MS),
  } as const;
  for await (const page of node.replicator.readJournal(options)) {
    pages.push({ ...page, copiedAt });
  }
  return { entries, pages };
}

async function restore(backups: readonly Backup[]): Promise<Map<string, Entry>> {
  const restored = new Map<string, Entry>();
  const write = async (entries: Entry[]) => entries.forEach((each) => restored.set(each.key, each));
  const versionsOf = async (keys: string[]) => keys.map((key) => restored.get(key)?.version);
  await write(backups.flatMap(({ entries }) => entries));
  await rollForward({ versionsOf, write }, () => backups.flatMap(({ pages }) => pages));
  return restored;
}

function transact(node: SimulatedNode, ...operations: TransactionOperation[]): Promise<unknown> {
  return node.replicator.coordinator.transact(operations);
}

/** Refuses RPCs instead of dropping them, or the circuit would open for all. */
function refuse(
  { network }: Pick<SimulatedCluster, "network">,
  matches: (rpc: Rpc) => boolean,
): void {
  network.shouldDrop = (rpc) => {
    if (matches(rpc)) {
      throw new DndError("overloaded", "The peer is busy");
    }
    return false;
  };
}

function isReplica({ id, replicator }: SimulatedNode, key: string): boolean {
  return replicator.membership.preferenceList(partitionOf(key)).includes(id);
}

/** The result is typed for destructuring. */
function keysOn(
  node: SimulatedNode,
  count: number,
): [string, string, string, string, string, string, string] {
  const candidates = Array.from({ length: 100 }, (_, index) => `key${index}`);
  return candidates.filter((key) => isReplica(node, key)).slice(0, count) as ReturnType<
    typeof keysOn
  >;
}

function countOf(entry: Entry | undefined): number {
  return Number(Buffer.from(entry?.value ?? []));
}

function assertCounts(restored: Map<string, Entry>, keys: string[], expected: number): void {
  const counts = keys.map((key) => countOf(restored.get(key)));
  invariant(
    counts.every((count) => count === expected),
    `The restored counts are ${counts.join()}`,
  );
}
