// What an operator sees of the cluster id, which keeps clusters with the same name and key apart:
// the report of a refused join, and the way to move a node to another cluster on purpose.
import { lookup } from "node:dns/promises";
import { invalidArgument, type Issue } from "@dnd/api";
import { withTimeout } from "@dnd/async";
import { type ForeignNode, parseHostPort } from "@dnd/gossip";
import type { NodeState } from "../node_state.ts";
import type { StartupContext } from "../startup/startup_context.ts";
import { ping, type PingOptions } from "./ping.ts";

const SEED_TIMEOUT_MS = 3_000;

/**
 * Describes a node of another cluster that is a seed of this one, or has this one as a seed.
 *
 * @param ownClusterId undefined if this node has never met a peer
 */
export function foreignClusterIssue(node: ForeignNode, ownClusterId: string | undefined): Issue {
  return { code: "foreign-cluster", message: describeRefusal(node, ownClusterId) };
}

function describeRefusal(node: ForeignNode, ownClusterId: string | undefined): string {
  const { address, clusterId, isSeed, wasMember } = node;
  if (isSeed && wasMember) {
    return (
      `The seed ${address} was a member of this cluster, but is now in another (id ${clusterId}). ` +
      "If it belongs here, restart each node of that cluster with this node as its seed and " +
      `--move-to ${ownClusterId}, which merges their data. Otherwise restart this node with ` +
      "other seeds"
    );
  }
  if (wasMember) {
    return (
      `This node has the address of a seed of another cluster (id ${clusterId}). If it belongs ` +
      `there, restart each node of this cluster with the seed ${address} and --move-to ` +
      `${clusterId}, which merges their data. Otherwise restart that node with other seeds`
    );
  }

  return isSeed
    ? `The seed ${address} is in another cluster (id ${clusterId}), so this node has not joined ` +
        "it. Restart this node with a seed of its own cluster or, to merge its data into the " +
        `other cluster, with --move-to ${clusterId}`
    : `The node at ${address} has this node as a seed, but is in another cluster (id ` +
        `${clusterId}) and was refused. Correct the seeds of that node or, to merge this node's ` +
        `data into that cluster, restart it with the seed ${address} and --move-to ${clusterId}`;
}

/**
 * Carries out the option `moveTo`: the node forgets the members and the placement of its cluster,
 * and so joins the other one like a new node, except that it hands off the entries that it has.
 *
 * @returns the state to start with, which is unchanged if the node is already in that cluster
 * @throws {DndError} `invalid-argument`, before any change, if no seed is in that cluster
 */
export async function moveToCluster(
  state: NodeState,
  context: Pick<StartupContext, "settings" | "directory" | "credentials" | "logger">,
): Promise<NodeState> {
  const { settings, directory, logger } = context;
  const { keyring } = context.credentials;
  const { moveTo, cluster } = settings;
  const { membership } = state;
  if (moveTo === undefined || membership?.clusterId === moveTo) {
    return state;
  }

  const seeds = settings.seeds.length > 0 ? settings.seeds : (membership?.seeds ?? []);
  await assertSeedIsIn(moveTo, { seeds, cluster, keyring, timeoutMs: SEED_TIMEOUT_MS });
  if (membership === undefined) {
    return state;
  }

  // Remove the placement before node.json names the new cluster. In the other order, a crash in
  // between would leave the node in the new cluster with the routing table of the old one.
  await directory?.removePlacement();
  logger.warn(
    { from: membership.clusterId, to: moveTo },
    "moving this node and its data to another cluster: run `dnd forget` for it in the old one",
  );

  const identity = { clusterId: moveTo, formerClusterIds: [], members: [], memberSeeds: [] };
  return { ...state, membership: { ...membership, ...identity } };
}

/**
 * Checks that a seed is in the cluster with this id. Without the check, a mistyped id would take
 * this node out of its cluster and into a new one of its own.
 */
async function assertSeedIsIn(
  clusterId: string,
  { seeds, ...options }: PingOptions & { seeds: readonly string[] },
): Promise<void> {
  const idsBySeed = await Promise.all(seeds.map((seed) => clusterIdsAt(seed, options)));
  if (idsBySeed.flat().includes(clusterId)) {
    return;
  }

  const findings = idsBySeed.map((ids, index) => {
    const finding = ids.length > 0 ? `is in cluster ${ids.join(" or ")}` : "did not respond";
    return `the seed ${seeds[index]} ${finding}`;
  });
  throw invalidArgument(
    `Cannot move to cluster ${clusterId}: ${findings.join(", and ") || "this node has no seeds"}. ` +
      "Nothing was changed. Give a running node of the other cluster as a seed, and the id that " +
      "`dnd status` shows there, or start without --move-to",
  );
}

/** Returns the cluster ids of the nodes that respond at any of the seed's IP addresses. */
async function clusterIdsAt(seed: string, options: PingOptions): Promise<string[]> {
  const { host, port } = parseHostPort(seed);
  // A seed whose name does not resolve is reported as one that does not respond.
  const hosts = await withTimeout(lookup(host, { all: true }), options).catch(() => []);
  const results = await Promise.allSettled(
    hosts.map(({ address }) => ping({ host: address, port }, options)),
  );

  const ids = results.flatMap((result) =>
    result.status === "fulfilled" ? [result.value.response.clusterId] : [],
  );
  return [...new Set(ids)];
}
