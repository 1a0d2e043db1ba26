// What an operator sees of the cluster id, which keeps clusters with the same name and key apart:
// the report of a refused join, and the way to move a node to another cluster on purpose.
import type { ForeignNode } from "@dnd/gossip";
import type { Issue } from "@dnd/replication";
import type { NodeState } from "../node_state.ts";
import type { StartupContext } from "../startup/startup_context.ts";

/** Describes a node of another cluster that is a seed of this one, or has this one as a seed. */
export function foreignClusterIssue({ address, clusterId, isSeed }: ForeignNode): Issue {
  const message = isSeed
    ? `The seed ${address} is in another cluster (id ${clusterId}), so this node has not joined ` +
      "it. Restart this node with a seed of its own cluster or, to merge its data into the " +
      `other cluster, with --move-to ${clusterId}`
    : `The node at ${address} has this node as a seed, but is in another cluster (id ` +
      `${clusterId}) and was refused. Correct the seeds of that node`;

  return { code: "foreign-cluster", message };
}

/**
 * Carries out the option `moveTo`: the node forgets the members and the placement of its cluster,
 * and so joins the other one like a new node, except that it hands off the entries that it has.
 *
 * @returns the state to start with, which is unchanged if the node is already in that cluster
 */
export async function moveToCluster(
  state: NodeState,
  { settings, directory, logger }: Pick<StartupContext, "settings" | "directory" | "logger">,
): Promise<NodeState> {
  const { moveTo } = settings;
  const { membership } = state;
  if (moveTo === undefined || membership === undefined || membership.clusterId === moveTo) {
    return state;
  }

  // This precedes the change to node.json, so that no crash can carry the routing table over.
  await directory?.removePlacement();
  logger.warn(
    { from: membership.clusterId, to: moveTo },
    "moving this node and its data to another cluster: run `dnd forget` for it in the old one",
  );

  return {
    ...state,
    membership: { ...membership, clusterId: moveTo, formerClusterIds: [], members: [] },
  };
}
