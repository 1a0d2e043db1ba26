// Administrative operations on the membership of the cluster.
import { createHash } from "node:crypto";
import {
  type ClusterInfo,
  DndError,
  type ForgetOptions,
  type InitOptions,
  type InitResult,
  invalidArgument,
  type Member,
  type RemovalResult,
} from "@dnd/api";
import { abortAfter, resultWithin } from "@dnd/async";
import type { GossipMember } from "@dnd/gossip";
import { PARTITION_COUNT } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import type { Core } from "../../core/core.ts";
import { checkSeeds } from "../../core/membership/check_seeds.ts";
import { readMetadata } from "../../core/membership/metadata.ts";
import { assertNotMixed } from "../../core/membership/mixed_cluster.ts";
import { pingAll } from "../../core/membership/seed_poll.ts";
import { VERSION } from "../../version.ts";
import { recordChange } from "../audit.ts";
import { withDeadline } from "../execute.ts";
import { removeMember } from "./removal.ts";

const DIGESTS_TIMEOUT_MS = 500;

/** A seed that answers later is refused all the same, but `join` can no longer say why. */
const SEED_CHECK_TIMEOUT_MS = 1_000;

/**
 * Describes this node and the members that it knows.
 *
 * @param role the role of the caller, which the result echoes
 */
export async function describeCluster(
  core: Core,
  role: ClusterInfo["role"] = "admin",
): Promise<ClusterInfo> {
  const { id, name, map, gossip, settings } = core;
  // After a crash, a large store takes a while to rebuild its digests. An operator is better served
  // by a status without a digest than by none.
  await resultWithin(map.digestsReady, DIGESTS_TIMEOUT_MS);
  const { ready, issues = [] } = await core.readiness();

  return {
    cluster: settings.cluster,
    clusterId: gossip.clusterId ?? null,
    node: id,
    name,
    version: VERSION,
    digest: digestOf(map),
    keys: map.size,
    ready,
    issues,
    consistency: settings.consistency,
    role,
    members: gossip.members().map((member) => describeMember(core, member)),
    replacedMembers: core.replicator.membership.replacedMembers,
  };
}

function digestOf({ digests }: VersionedMap): string {
  return digests ? createHash("sha256").update(digests.partitions).digest("hex").slice(0, 32) : "";
}

function describeMember(core: Core, member: GossipMember): Member {
  const { keyCheck, map, memberLog, replicator } = core;
  const { http, webPort, group, leaving } = readMetadata(member);
  const dueInMs = replicator.membership.replacementDueInMs(member.id);

  return {
    id: member.id,
    name: member.name,
    address: member.address,
    httpAddress: http ?? null,
    webAddress: webPort === undefined ? null : (http?.replace(/\d+$/, String(webPort)) ?? null),
    group: group ?? null,
    state: member.state,
    stateSince: memberLog.stateSince(member.id)?.toISOString() ?? null,
    // `toJSON()` returns null for a delay that ends beyond the range of a date.
    replaceAt: dueInMs === undefined ? null : new Date(map.clock.now() + dueInMs).toJSON(),
    self: member.self,
    // A member that has crashed during its handoff still has the flag, but is no longer leaving.
    leaving: leaving === true && member.state === "alive",
    stalled: member.stalled,
    keyMismatch: keyCheck.differs(member.id),
    clockOffsetMs: replicator.status.clockOffsetOf(member.id) ?? null,
    rttMs: member.rttMs ?? null,
  };
}

/**
 * Founds a cluster, unless this node or one of its seeds already has one.
 *
 * @throws {DndError} `invalid-argument` for an invalid `expect`, or if only some seeds have a data
 *   directory; `timeout`, naming the nodes that have not answered or are not in sync
 */
export async function initCluster(core: Core, options: InitOptions = {}): Promise<InitResult> {
  const { expect } = options;
  if (expect !== undefined && (!Number.isSafeInteger(expect) || expect < 1)) {
    throw invalidArgument(`Invalid expect ${expect}: expected a positive integer`);
  }
  return withDeadline((signal) => core.init({ expect, signal }), options);
}

/**
 * Adds seeds (`host:port`) to a running node. Waits only briefly for them to respond.
 *
 * @throws {DndError} `invalid-argument` if a seed is malformed or cannot be reached from the
 *   address that the node binds, or if only one of the two has a data directory; `foreign-cluster`
 *   if a seed is in another cluster
 */
export async function joinCluster(
  { gossip, settings, credentials }: Core,
  seeds: readonly string[],
): Promise<void> {
  await checkSeeds(seeds, settings.address);
  const signal = abortAfter(SEED_CHECK_TIMEOUT_MS);
  assertNotMixed(settings, await pingAll({ settings, credentials, signal }, seeds));

  await gossip.join(seeds).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "foreign-cluster") {
      rethrowAsInvalidArgument(error);
    }

    const remedy =
      "To merge a node's data into another cluster, restart it with a seed of that cluster and " +
      "--move-to <id>, where the id is the one that `dnd status` shows there";
    throw new DndError("foreign-cluster", `${error.message}. ${remedy}`, { cause: error });
  });
}

/**
 * Removes a dead or stopped member from the cluster, and releases its hold on the purge horizon.
 * A member that was replaced automatically has only that hold left.
 *
 * @throws {DndError} `not-found` for an unknown id; `invalid-argument` if the member is running;
 *   `last-replica` if the member may be the last replica of a partition and `force` is not set
 */
export async function forgetMember(
  core: Core,
  id: string,
  { force, caller }: Pick<ForgetOptions, "force"> & { caller: string },
): Promise<RemovalResult> {
  const { gossip, replicator } = core;
  const replaced = replicator.membership.replacedMembers.find((member) => member.id === id);
  if (replaced === undefined || gossip.members().some((member) => member.id === id)) {
    return removeMember(core, id, () => forgetIfSafe(core, id, { force, caller }));
  }

  await replicator.membership.releaseHorizon(id);
  const change = `${replaced.name} was forgotten, and no longer holds the purge horizon`;
  recordChange(core, change, caller);
  return {};
}

/** Records a request to leave in advance, because the node stops once it has succeeded. */
export function recordLeaveRequest(core: Core, caller: string): void {
  // Make it a series, or a script that retries a refused request would displace all other events.
  recordChange(core, `${core.name} is trying to leave the cluster`, caller, { series: "leave" });
}

/** Hands off this node's partitions, so that it leaves the cluster when it closes. */
export function leaveCluster(core: Core, signal: AbortSignal): Promise<RemovalResult> {
  return removeMember(core, core.id, () => core.decommission(signal));
}

async function forgetIfSafe(
  core: Core,
  id: string,
  { force, caller }: Pick<ForgetOptions, "force"> & { caller: string },
): Promise<void> {
  const { gossip, replicator } = core;
  const member = gossip.members().find((candidate) => candidate.id === id);
  const known = [...gossip.members(), ...replicator.membership.replacedMembers];
  const list = [...new Set(known.map((each) => `${each.name} (${each.id})`))].join(", ");
  if (member === undefined) {
    const message = `No member has the id ${JSON.stringify(id)}. The members are ${list}`;
    throw new DndError("not-found", message);
  }
  if (member.state !== "dead" && member.state !== "stopped") {
    throw invalidArgument(
      `Cannot forget ${member.name}: it is ${member.state}, not dead or stopped. ` +
        `The members are ${list}. If you do mean the running node, use \`dnd leave\``,
    );
  }

  // An ephemeral member lost its data when it went down, so there is nothing to protect.
  if (force !== true && !member.ephemeral) {
    const atRisk = await replicator.membership.partitionsAtRisk(id);
    if (atRisk.length > 0) {
      throw new DndError(
        "last-replica",
        `Cannot forget ${member.name}: it may be the last replica of ${atRisk.length} of ` +
          `${PARTITION_COUNT} partitions, for which no reachable node is in sync and has free ` +
          "disk space. Restart it or another of their replicas. If those are gone for good, use " +
          '--force ("force": true in the API). The cluster then serves what its remaining members ' +
          "have of these partitions, even from a restored copy, and gives up only the writes that " +
          "none of them has",
      );
    }
  }

  await gossip.forget(id).catch(rethrowAsInvalidArgument);
  const manner = force === true ? " with force" : "";
  recordChange(core, `${member.name} (${id}) was forgotten${manner}`, caller);

  // The member may have a hold from an earlier replacement, or from one that is under way.
  await replicator.membership.releaseHorizon(id);
}

function rethrowAsInvalidArgument(error: Error): never {
  throw invalidArgument(error.message, error);
}
