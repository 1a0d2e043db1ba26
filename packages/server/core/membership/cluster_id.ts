// What an operator sees of the cluster id, which keeps clusters with the same name and key apart:
// the report of a refused join, and the way to move a node to another cluster on purpose.
import { invalidArgument, type Issue } from "@dnd/api";
import type { ForeignNode } from "@dnd/gossip";
import type { NodeState } from "../node_state.ts";
import type { StartupContext } from "../startup/startup_context.ts";
import { assertNotMixed, findMixedCluster } from "./mixed_cluster.ts";
import { pingAll } from "./seed_poll.ts";

/** Describes a node of another cluster that is a seed of this one, or has this one as a seed. */
export function foreignClusterIssue(
  node: ForeignNode,
  self: { clusterId: string | undefined; ephemeral: boolean },
): Issue {
  // The usual remedy, `--move-to`, would be refused between a durable and an ephemeral cluster.
  const message = findMixedCluster(self, [node])?.message ?? describeRefusal(node, self.clusterId);
  return { code: "foreign-cluster", message };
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
 * @throws {DndError} `invalid-argument`, before any change, if no seed is in that cluster, or if
 *   only one of the two has data directories
 */
export async function moveToCluster(
  state: NodeState,
  context: Pick<StartupContext, "settings" | "directory" | "credentials" | "logger">,
): Promise<NodeState> {
  const { settings, directory, logger } = context;
  const { moveTo } = settings;
  const { membership } = state;
  if (moveTo === undefined || membership?.clusterId === moveTo) {
    return state;
  }

  const seeds = settings.seeds.length > 0 ? settings.seeds : (membership?.seeds ?? []);
  await assertSeedIsIn(moveTo, seeds, context);
  if (membership === undefined) {
    return state;
  }

  // Remove the placement before node.json loses its cluster id. In the other order, a standalone
  // node that crashes in between would draw a new id.
  await directory?.removePlacement();
  logger.warn(
    { from: membership.clusterId, to: moveTo },
    "moving this node and its data to another cluster: run `dnd forget` for it in the old one",
  );

  const identity = { clusterId: undefined, members: [], memberSeeds: [] };
  return { ...state, membership: { ...membership, ...identity } };
}

/**
 * Checks that a seed is in the cluster with this id. Without the check, a mistyped id would take
 * this node out of its cluster, to wait for one that does not exist.
 */
async function assertSeedIsIn(
  clusterId: string,
  seeds: readonly string[],
  caller: Pick<StartupContext, "settings" | "credentials">,
): Promise<void> {
  const answers = await pingAll(caller, seeds);
  const members = answers.filter((answer) => "id" in answer && answer.clusterId === clusterId);
  if (members.length > 0) {
    assertNotMixed(caller.settings, members);
    return;
  }

  const findings = answers.map((answer) => {
    if ("failure" in answer) {
      return `the seed ${answer.address} did not respond`;
    }
    const cluster = answer.clusterId === "" ? "no cluster" : `cluster ${answer.clusterId}`;
    return `the seed ${answer.address} is in ${cluster}`;
  });
  throw invalidArgument(
    `Cannot move to cluster ${clusterId}: ${findings.join(", and ") || "this node has no seeds"}. ` +
      "Nothing was changed. Give a running node of the other cluster as a seed, and the id that " +
      "`dnd status` shows there, or start without --move-to",
  );
}
