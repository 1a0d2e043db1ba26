import { batched } from "@dnd/async";
import type { GossipNode, SavedMembership } from "@dnd/gossip";
import type { VersionedMap } from "@dnd/store";
import { assertInvariant } from "@dnd/store/replica";
import { foreignClusterIssue } from "../membership/cluster_id.ts";
import { Founding } from "../membership/founding.ts";
import { MemberLog } from "../membership/member_log.ts";
import { createLastReplicaGuard } from "../membership/membership.ts";
import { fixedMetadata, MetadataPublisher } from "../membership/metadata.ts";
import { bindPeerPort } from "../membership/peer_port.ts";
import type { ReplicationComponents } from "./start_replication.ts";
import type { StartupContext } from "./startup_context.ts";

const RECORD_PRESENCE_INTERVAL_MS = 60_000;
const PUBLISH_DISK_SPACE_INTERVAL_MS = 5_000;

export interface GossipComponents {
  gossip: GossipNode;
  founding: Founding;
  metadata: MetadataPublisher;
  memberLog: MemberLog;
  /** Records in node.json that this node must not join again when it is restarted. */
  markDecommissioned: () => Promise<void>;
}

/** Binds the peer port, starts gossip, and connects it to replication and to node.json. */
export async function startGossip(
  context: StartupContext,
  replication: ReplicationComponents,
): Promise<GossipComponents> {
  const { settings, logger, failures, lifecycle, directory, credentials, state } = context;
  const { map, membership, replicator, rpcClient, rpcServer, keyCheck, events } = replication;
  const initialMetadata = { ...fixedMetadata(settings) };

  const gossip = await bindPeerPort(rpcServer, {
    port: settings.port,
    address: settings.address,
    advertise: settings.advertise,
    seeds: settings.seeds,
    cluster: settings.cluster,
    name: settings.name,
    profile: settings.profile,
    insecure: settings.insecure,
    ephemeral: settings.ephemeral,
    id: state.id,
    clusterId: null,
    keys: credentials.keyring?.keys ?? [],
    metadata: initialMetadata,
    savedMembership: state.membership,
    established: state.membership !== undefined && map.size > 0,
    logger,
    probe: (member, signal) => rpcClient.probe(member, signal),
    mayForget: createLastReplicaGuard(replication, logger),
    onForgotten: () => replicator.membership.rejoin(),
  });

  let isDecommissioned = false;
  // A node saves its cluster before gossip learns it.
  let entered: Pick<SavedMembership, "clusterId" | "members"> | undefined;
  // A burst of changes, such as the member list that a new node receives, shares one save.
  const writeState = batched<void, void>(async (requests) => {
    // A refused node does not keep its new seeds, which a start without seeds would use again.
    const isRefused = membership.founding?.refusal.aborted === true;
    await directory?.writeNodeState({
      id: state.id,
      cluster: state.cluster,
      storeId: replicator.seal.storeId,
      address: gossip.address,
      lastInMajorityAt: replicator.quarantine.lastInMajorityAt,
      membership: isRefused ? state.membership : { ...gossip.savedMembership(), ...entered },
      isDecommissioned,
    });
    return requests;
  });
  // A failure is only logged, so that a full disk does not stop the node.
  const saveState = () =>
    writeState().catch((error: unknown) => failures.report("saving node.json", error));
  const enterCluster: GossipNode["setClusterId"] = async (clusterId, member) => {
    assertInvariant(replicator.membership.hasJoined, "a node has a placement before a cluster id");
    entered = { clusterId, members: member === undefined ? [] : [member] };
    try {
      await writeState();
      await gossip.setClusterId(clusterId, member);
    } finally {
      entered = undefined;
    }
    void saveState();
  };
  const markDecommissioned = () => {
    isDecommissioned = true;
    return saveState();
  };
  lifecycle.onClose(async () => {
    gossip.removeAllListeners();
    await gossip.stop();
    await saveState();
  });
  gossip.on("saveNeeded", () => void saveState());
  gossip.on("change", () => void saveState());

  const recordPresence = async () => {
    replicator.quarantine.observePeers(membership.peers);
    await saveState();
  };
  lifecycle.repeat(recordPresence, {
    name: "record-presence",
    intervalMs: RECORD_PRESENCE_INTERVAL_MS,
  });

  const memberLog = new MemberLog(gossip, {
    logger,
    events,
    clock: map.clock,
    keyCheck,
    replicator,
  });
  gossip.on("foreign", (node) => {
    const self = { clusterId: gossip.clusterId, ephemeral: settings.ephemeral };
    logger.warn({ ...node }, foreignClusterIssue(node, self).message);
  });
  // Do this first, or the node could accept an offer that is meant for an empty one.
  markEstablishedOnData(context, { map, gossip });
  const founding = new Founding(context, { gossip, map, replicator, enterCluster });
  membership.connect(gossip, replicator, founding);
  await founding.start();
  await saveState();
  keyCheck.start(gossip, replicator);
  lifecycle.onClose(() => keyCheck.close());

  const metadata = new MetadataPublisher(gossip, initialMetadata);
  if (directory !== undefined) {
    lifecycle.repeat(() => metadata.publishDiskSpace(map), {
      name: "publish-disk-space",
      intervalMs: PUBLISH_DISK_SPACE_INTERVAL_MS,
    });
  }
  return { gossip, founding, metadata, memberLog, markDecommissioned };
}

/** Tells gossip once this node has data, so that a cluster that finds it does not absorb it. */
function markEstablishedOnData(
  { lifecycle, failures }: StartupContext,
  { map, gossip }: { map: VersionedMap; gossip: GossipNode },
): void {
  const markEstablished = () => {
    if (map.size > 0) {
      map.off("change", markEstablished);
      // This fails only if the gossip thread has ended, so a retry would not help.
      gossip
        .markEstablished()
        .catch((error: unknown) => failures.recordFailure("mark-established", error));
    }
  };
  map.on("change", markEstablished);
  lifecycle.onClose(() => map.off("change", markEstablished));
  markEstablished();
}
