// Placement spreads replicas over zones, and then over hosts. One host can still have most replicas
// of a partition, if the other hosts have too few nodes, or if its nodes are in different zones.
// The cluster then only looks as if it could lose any machine.
//
// A *host* is the machine that a node names with `--machine`, or else its advertised address
// without the port. The check uses the assignment rather than the current replicas, so that its
// verdict does not change during a transfer or an outage.
import type { Issue } from "@dnd/api";
import { PARTITION_COUNT } from "@dnd/protocol";
import type { Membership, Peer } from "@dnd/replication";

/**
 * With fewer hosts, no placement lets quorums survive the loss of each of them. An operator who has
 * chosen the addresses knows that. A node that names its machine reports it all the same, because a
 * scheduler may have moved it there unnoticed.
 */
const MIN_HOSTS = 3;

/** Returns an issue if this node's host is assigned most of the replicas of some partition. */
export function checkSharedHost(
  self: Peer & { machine?: string | undefined },
  peers: readonly Peer[],
  assignment: Pick<Membership, "preferenceList" | "replicationFactor">,
): Issue[] {
  const { host } = self;
  // A member at this node's own address is no neighbour, but a predecessor that has lost its disk.
  const isStaying = ({ isLeaving, address }: Peer) =>
    isLeaving !== true && address !== self.address;
  const members = [self, ...peers.filter(isStaying)];
  const localIds = new Set(members.filter((each) => each.host === host).map(({ id }) => id));
  const hostCount = new Set(members.map((each) => each.host)).size;
  const isDeliberate = self.machine === undefined && hostCount < MIN_HOSTS;
  if (localIds.size === 1 || isDeliberate || assignment.replicationFactor === undefined) {
    return [];
  }

  // A sole replica is a majority wherever it is, so there is nothing to remedy.
  const replicaCount = assignment.preferenceList(0).length;
  if (replicaCount === 1) {
    return [];
  }

  let affectedCount = 0;
  for (let partition = 0; partition < PARTITION_COUNT; partition++) {
    const localReplicas = assignment.preferenceList(partition).filter((id) => localIds.has(id));
    if (localReplicas.length > replicaCount / 2) {
      affectedCount++;
    }
  }
  if (affectedCount === 0) {
    return [];
  }

  const remedy =
    self.machine === undefined
      ? describeRemedy(replicaCount, members)
      : "Run nodes on at least three machines, and give the nodes of a machine the same zone";
  const message =
    `The host ${self.machine ?? host} has a majority of the replicas of ${affectedCount} of ` +
    `${PARTITION_COUNT} partitions, which lose their quorum if it fails. ${remedy}`;
  return [{ code: "shared-host", message }];
}

/** Replicas are spread evenly over the zones, as far as each zone has nodes for its part. */
function describeRemedy(replicaCount: number, members: readonly Peer[]): string {
  const maxPerHost = Math.floor(replicaCount / 2);
  const hosts = members.map(({ host }) => host);
  let safeReplicaCount = 0;
  for (const host of new Set(hosts)) {
    safeReplicaCount += Math.min(maxPerHost, hosts.filter((each) => each === host).length);
  }

  if (safeReplicaCount >= replicaCount) {
    return "Restart all nodes, one at a time, each with the name of its host as --zone";
  }
  return `With ${replicaCount} replicas, add nodes on other hosts, and give each host its own --zone`;
}
