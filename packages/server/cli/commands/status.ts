import { type ClusterInfo, DndError, type Readiness, type Ring, type RingMember } from "@dnd/api";
import type { Client } from "@dnd/client";
import { describeCache, describeTasks, summarize } from "@dnd/dashboard";
import type { Command } from "commander";
import {
  addClientCommand,
  type ClientFlags,
  createClientFromFlags,
  toUrls,
} from "../client_options.ts";
import { describeCredentials } from "../credentials.ts";
import { CommandError, ExitCode, rethrowAsFailure } from "../exit_code.ts";
import { describeHealth, describeIssues, describeTolerance } from "../health.ts";
import {
  formatCount,
  printFields,
  printJson,
  printParagraph,
  printWarning,
} from "../output/output.ts";

interface StatusFlags extends ClientFlags {
  ready?: boolean;
  check?: boolean;
}

/** Registers `dnd status`. */
export function register(program: Command): void {
  addClientCommand(program, "status")
    .description("show the status of a node and its cluster")
    .option("--ready", "exit with 0 if every node at --url is ready, else 1")
    .option("--check", "exit with 0 if the cluster is healthy and can lose a member, else 1")
    .addHelpText("after", "\nExample: dnd status --ready --check")
    .action((flags: StatusFlags) =>
      flags.ready || flags.check
        ? runChecks(flags).catch(rethrowAsFailure)
        : showStatus(createClientFromFlags(flags), flags),
    );
}

/**
 * Readiness belongs to each node, so there is no failover. Any node can speak for the cluster. A
 * check has one exit code for every reason not to proceed, such as no response.
 */
async function runChecks(flags: StatusFlags): Promise<void> {
  for (const url of flags.ready ? toUrls(flags) : []) {
    await checkReady(url, flags);
  }
  if (flags.check) {
    await checkCluster(createClientFromFlags(flags));
  }
}

async function checkReady(url: string, flags: ClientFlags): Promise<void> {
  const { ready, issues = [] } = await createClientFromFlags({ ...flags, url: [url] }).readiness();
  if (!ready) {
    const reasons = issues.map(({ message }) => message).join("; ") || "it may still be starting";
    throw new DndError("not-ready", `${url} is not ready: ${reasons}`);
  }
}

async function checkCluster(client: Client): Promise<void> {
  const ring = await client.ring();
  if (ring.health !== "healthy" || ring.failureTolerance < 1) {
    const message = [
      `It is not safe to stop a member: the cluster is ${describeHealth(ring)}, ` +
        `and its failure tolerance is ${describeTolerance(ring)}`,
      ...describeIssues(ring.members, "catching-up"),
      ...describeIssues(ring.members, "slow-disk"),
    ].join(". ");
    throw new CommandError({ code: "check-failed", message }, ExitCode.failure);
  }

  // A shared host must not fail the check, because the remedy is to restart members one at a time.
  describeIssues(ring.members, "shared-host").forEach((warning) => printWarning({ warning }));
}

async function showStatus(client: Client, flags: ClientFlags): Promise<void> {
  const readiness = await client.readiness();
  const cluster = await client.cluster();
  const { members, ...info } = cluster;
  const ring = await client.ring();
  const reporters = withReadinessIssues(ring, { nodeId: info.node, readiness });
  const tombstones = ring.members.find(({ id }) => id === info.node)?.tombstones ?? 0;

  if (flags.json) {
    const { health, underReplicatedPartitions, unavailablePartitions } = ring;
    await printJson({
      ...info,
      ...readiness,
      health,
      underReplicatedPartitions,
      unavailablePartitions,
      partitionsWithoutQuorum: ring.partitionsWithoutQuorum,
      failureTolerance: ring.failureTolerance,
      tombstones,
      purgeHorizon: ring.purgeHorizon,
      credentials: ring.members.map(({ id, name, credentials }) => ({ id, name, ...credentials })),
      degraded: ring.members.flatMap(({ id, name, degraded }) =>
        degraded ? [{ id, name, ...degraded }] : [],
      ),
      caches: ring.members.flatMap(({ id, name, cache }) =>
        cache ? [{ id, name, ...cache }] : [],
      ),
      tasks: ring.members.flatMap(({ id, tasks }) =>
        tasks.map((task) => ({ ...task, reportedBy: id })),
      ),
      issues: reporters.flatMap(({ id, issues }) =>
        issues.map((issue) => ({ ...issue, reportedBy: id })),
      ),
    });
    return;
  }

  const { title, facts } = summarize({ cluster, ring, now: Date.now() });
  const { "What to do": remedy, ...otherFacts } = facts;
  const aliveCount = members.filter((each) => each.state === "alive" && !each.keyMismatch).length;
  const nodeState =
    `${describeReadiness(readiness)}, ${formatCount(info.keys, "local key")}, ` +
    formatCount(tombstones, "tombstone");

  // A field without lines is not printed.
  await printParagraph(title);
  await printFields([
    ["What to do", ...toLines(remedy)],
    ...Object.entries(otherFacts).map(([label, text]) => [label, ...toLines(text)] as const),
    ["Issues", ...describeIssues(reporters)],
    ["Tasks", ...describeTasks(ring).map(({ text }) => text)],
    ["Cache", ...ring.members.flatMap(describeMemberCache)],
    ["Purge horizon", ...describeHorizon(ring, cluster)],
    ["Node", `${info.name}, version ${info.version}: ${nodeState}`],
    ["Node id", info.node],
    ["Cluster", `${info.cluster} (${aliveCount} of ${members.length} members alive)`],
    ["Cluster id", ...toLines(info.clusterId)],
    ...describeCredentials(ring.members),
  ]);
}

/**
 * Returns the members of the ring. The issues of the responding node come from its readiness, which
 * adds `catching-up` to the ones that the ring lists.
 */
function withReadinessIssues(
  ring: Ring,
  { nodeId, readiness }: { nodeId: string; readiness: Readiness },
): RingMember[] {
  return ring.members.map((member) =>
    member.id === nodeId ? { ...member, issues: readiness.issues ?? member.issues } : member,
  );
}

function describeHorizon({ purgeHorizon }: Ring, { replacedMembers }: ClusterInfo): string[] {
  return [
    purgeHorizon === null
      ? "none (tombstones are kept for up to a week)"
      : `${new Date(purgeHorizon).toISOString()} (older tombstones are purged)`,
    ...replacedMembers.map(({ name }) => `held for ${name}, which was replaced and may return`),
  ];
}

function describeMemberCache({ name, cache }: RingMember): string[] {
  return cache ? [`${name}: ${describeCache(cache)}`] : [];
}

function describeReadiness({ ready, alone }: Readiness): string {
  if (!ready) {
    return "not ready";
  }
  return alone ? "ready (no live peers)" : "ready";
}

function toLines(text: string | null | undefined): string[] {
  return text?.split("\n") ?? [];
}
