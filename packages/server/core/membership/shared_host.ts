// Placement spreads replicas over zones, and knows nothing about machines. If several nodes run on
// one machine without a common zone, that machine can have most replicas of a partition, although
// the cluster looks as if it could lose any member.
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

export interface HostedPeer extends Peer {
  /** Equal for the members that name the same machine. */
  readonly host?: string | undefined;
}

/** Returns an issue if this node's host is assigned most of the replicas of some partition. */
export function checkSharedHost(
  self: HostedPeer & { machine?: string | undefined },
  peers: readonly HostedPeer[],
  assignment: Pick<Membership, "preferenceList" | "replicationFactor">,
): Issue[] {
  const host = hostOf(self);
  // A member at this node's own address is no neighbour, but a predecessor that has lost its disk.
  const isStaying = ({ isLeaving, address }: HostedPeer) =>
    isLeaving !== true && address !== self.address;
  const members = [self, ...peers.filter(isStaying)];
  const localIds = new Set(members.filter((each) => hostOf(each) === host).map(({ id }) => id));
  const hostCount = new Set(members.map(hostOf)).size;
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
      : "Move a node to another machine, or spread the replicas over three machines with zones";
  const message =
    `The host ${self.machine ?? host} has a majority of the replicas of ${affectedCount} of ` +
    `${PARTITION_COUNT} partitions, which lose their quorum if it fails. ${remedy}`;
  return [{ code: "shared-host", message }];
}

/** Replicas are spread evenly over the zones, as far as each zone has nodes for its part. */
function describeRemedy(replicaCount: number, members: readonly HostedPeer[]): string {
  const maxPerHost = Math.floor(replicaCount / 2);
  const hosts = members.map(hostOf);
  let safeReplicaCount = 0;
  for (const host of new Set(hosts)) {
    safeReplicaCount += Math.min(maxPerHost, hosts.filter((each) => each === host).length);
  }

  if (safeReplicaCount >= replicaCount) {
    return "Restart all nodes, one at a time, each with the name of its host as --zone";
  }
  return `With ${replicaCount} replicas, add nodes on other hosts, and give each host its own --zone`;
}

/** Advertised addresses are canonical and always have a port, so hosts compare as text. */
function hostOf({ host, address }: HostedPeer): string {
  return host ?? address.slice(0, address.lastIndexOf(":"));
}
