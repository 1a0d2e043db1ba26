import type { ReplicaVersion, Ring } from "@dnd/api";
import type { Command } from "commander";
import {
  addClientCommand,
  type ClientFlags,
  createClientFromFlags,
  numberParser,
} from "../client_options.ts";
import { describeHealth, describeIssues, describeTolerance } from "../health.ts";
import {
  type Cell,
  print,
  printFields,
  printJson,
  printParagraph,
  printTable,
} from "../output/output.ts";

/** Registers `dnd ring`, `dnd ring set` and `dnd explain`. */
export function register(program: Command): void {
  const ring = addClientCommand(program, "ring")
    .summary("show cluster health, partition placement and load")
    .description("show each member's load and its share of the partitions, assigned and in sync")
    .addHelpText("after", "\nExample: dnd ring")
    .action(showRing);

  addClientCommand(ring, "set")
    .description("change the replication factor")
    .requiredOption("--replicas <n|all>", "number of replicas of each key", parseReplicationFactor)
    .addHelpText("after", "\nExample: dnd ring set --replicas 3")
    .action((flags: ClientFlags & Pick<Ring, "replicas">) =>
      createClientFromFlags(flags).setRing({ replicas: flags.replicas }),
    );

  addClientCommand(program, "explain <key>")
    .description("show each replica's version of a key")
    .addHelpText("after", "\nExample: dnd explain user/1")
    .action(explain);
}

async function showRing(flags: ClientFlags): Promise<void> {
  const ring = await createClientFromFlags(flags).ring();
  const { partitions, members } = ring;

  if (flags.json) {
    // The preference lists are too long to be useful in a terminal.
    await printJson({ ...ring, owners: undefined });
    return;
  }

  const formatShare = (count: number) => `${((100 * count) / partitions).toFixed(1)}%`;
  const rows = members.map((member): Cell[] => [
    member.name,
    member.zone,
    member.group,
    member.weight,
    formatShare(member.assigned),
    member.inSync === null ? null : formatShare(member.inSync),
    member.keys,
    member.tombstones,
    member.readsPerSecond,
    member.writesPerSecond,
  ]);
  const header = [
    "NAME",
    "ZONE",
    "GROUP",
    "WEIGHT",
    "ASSIGNED",
    "IN SYNC",
    "KEYS",
    "TOMBSTONES",
    "READS/S",
    "WRITES/S",
  ];
  await printTable(header, rows);

  await print("\n");
  await printFields([
    ["Health", describeHealth(ring)],
    ["Tolerance", describeTolerance(ring)],
    ["Placement", describePlacement(ring)],
    ["Issues", ...describeIssues(members)],
  ]);
}

function describePlacement({ health, replicas, partitions, pendingPartitions }: Ring): string {
  const settings = `replication factor ${replicas}, ${partitions} partitions`;

  if (pendingPartitions > 0) {
    return `${settings}, rebalancing (${pendingPartitions} pending)`;
  }
  // Only a healthy cluster is called balanced. A member that is down reports no pending partitions,
  // although it may lack all of them.
  return health === "healthy" ? `${settings}, balanced` : settings;
}

const parseReplicationFactor = numberParser(/^[1-9]\d{0,2}$/, 'a number from 1 to 255, or "all"', [
  "all",
]);

async function explain(key: string, flags: ClientFlags): Promise<void> {
  const diagnostics = await createClientFromFlags(flags).explain(key);

  if (flags.json) {
    await printJson(diagnostics);
    return;
  }

  const { preferenceList, replicas: inSyncReplicas, versions, reason } = diagnostics;
  const rows = versions.map((replica) => [
    replica.name,
    yesOrNo(preferenceList.includes(replica.node)),
    replica.error === undefined ? yesOrNo(inSyncReplicas.includes(replica.node)) : null,
    describeVersion(replica) + describeIntent(replica),
  ]);
  await printTable(["NAME", "ASSIGNED", "IN SYNC", "VERSION"], rows);
  await print("\n");
  await printParagraph(reason.charAt(0).toUpperCase() + reason.slice(1));
}

function yesOrNo(condition: boolean): string {
  return condition ? "yes" : "no";
}

function describeIntent({ transactionLockedAt: time }: ReplicaVersion): string {
  return time === undefined ? "" : `, locked by a transaction since ${time}`;
}

function describeVersion({ etag, deleted, error }: ReplicaVersion): string {
  if (error !== undefined) {
    return `unknown (${error})`;
  }
  if (etag === undefined) {
    return "none";
  }
  return deleted ? `${etag} (tombstone)` : etag;
}
