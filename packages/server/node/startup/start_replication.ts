import { parseDuration } from "@dnd/client/internal";
import {
  PeerClient,
  PeerServer,
  type ReplacementOptions,
  replicationFactorOf,
  Replicator,
} from "@dnd/replication";
import { VersionedMap } from "@dnd/store";
import { Clock } from "@dnd/store/replica";
import type { Logger, NodeSettings } from "../../options.ts";
import type { FailureLog } from "../failure_log.ts";
import { storePath } from "../data_directory.ts";
import { hasPeers, Membership } from "../membership/membership.ts";
import { Quarantine } from "../membership/quarantine.ts";
import type { StartupContext } from "./startup_context.ts";

export interface ReplicationComponents {
  map: VersionedMap;
  membership: Membership;
  quarantine: Quarantine;
  replicator: Replicator;
  peerClient: PeerClient;
  peerServer: PeerServer;
  corruptionCount: () => number;
}

/** Opens the store, and creates the replicator and its RPC transport. No port is bound yet. */
export async function startReplication(context: StartupContext): Promise<ReplicationComponents> {
  const { settings, logger, lifecycle, directory, keyring, state } = context;
  const { cluster, dataDir, zone, weight } = settings;
  const { id, lastInMajorityAt } = state;
  const placement = await directory?.readPlacement();

  // No I/O may be awaited between opening the store and creating the replicator, which has to be
  // listening when the store reports corruption that it found while opening.
  const map = await openStore(context, placement);
  let corruptionCount = 0;
  map.on("corruption", () => corruptionCount++);

  const membership = new Membership(state.membership, logger);
  const quarantine = new Quarantine(map, { dataDir, lastInMajorityAt, logger });

  const peerIdentity = {
    cluster,
    clusterId: () => membership.clusterId,
    id,
    psks: keyring?.psks ?? [],
  };
  const peerClient = new PeerClient(peerIdentity);
  const replicator = new Replicator({
    map,
    self: { id, zone, weight },
    replicationFactor: settings.replicas,
    peers: () => membership.peers,
    hasSeeds: () => membership.hasSeeds(),
    membershipIssues: () => membership.issues,
    snapshot: placement,
    saveSnapshot: async (snapshot) => directory?.writePlacement(snapshot),
    async transport(peer, request) {
      if (request.name !== "GetTime") {
        quarantine.assertMayReplicate();
      }
      return peerClient.send(peer, request);
    },
    replacement: replacementOptions(settings, membership),
  });
  lifecycle.onClose(() => replicator.close());
  // The client closes first, which aborts any RPC that the replicator would otherwise wait for.
  lifecycle.onClose(() => peerClient.close());

  const peerServer = new PeerServer(
    peerIdentity,
    async (name, body, senderId) => {
      // A forgotten member needs the time before it can rejoin.
      if (name !== "GetTime") {
        quarantine.assertMayReplicate();
        membership.assertNotDeparted(senderId);
      }
      return replicator.handleRpc(name, body);
    },
    {
      onRejection: (reason) => replicator.events.emit("rejection", reason),
      onError: (error) => context.failures.report("serving a peer", error),
    },
  );
  lifecycle.onClose(() => peerServer.close());

  reportFailures({ map, replicator }, context.failures);
  return {
    map,
    membership,
    quarantine,
    replicator,
    peerClient,
    peerServer,
    corruptionCount: () => corruptionCount,
  };
}

function reportFailures(
  { map, replicator }: Pick<ReplicationComponents, "map" | "replicator">,
  failures: FailureLog,
): void {
  map.on("storageError", (error) => failures.report("storage", error));
  map.on("backgroundError", ({ task, error }) => failures.recordFailure(task, error));

  replicator.events.on("sync", ({ peer }) => failures.recordSuccess("anti-entropy", { peer }));
  replicator.events.on("syncFailure", ({ peer, error }) => {
    failures.recordFailure(peer === undefined ? "rebalancing" : "anti-entropy", error, { peer });
  });
}

function replacementOptions(
  { replaceAfter }: NodeSettings,
  membership: Membership,
): ReplacementOptions | undefined {
  const afterMs = replaceAfter === "off" ? undefined : parseDuration(replaceAfter);
  if (afterMs === undefined) {
    return undefined;
  }
  return { afterMs, removeMember: (member) => membership.replace(member) };
}

/** The replicator tells this clock who the peers are. Until then, its time is unconfirmed. */
function createClock(logger: Logger): Clock {
  return new Clock().on("step", (stepMs) => {
    const step = `${Math.round(Math.abs(stepMs) / 1000)} s ${stepMs > 0 ? "forwards" : "backwards"}`;
    logger.warn({ stepMs }, `the system clock has stepped ${step}`);
  });
}

async function openStore(
  { settings, logger, lifecycle, state }: StartupContext,
  placement: Uint8Array | undefined,
): Promise<VersionedMap> {
  const { dataDir, durability } = settings;
  // The store discards corrupted data only if it can be fetched again from another replica.
  const isReplicated =
    hasPeers(state.membership) && placement !== undefined && replicationFactorOf(placement) !== 1;

  const map = await VersionedMap.open(dataDir && storePath(dataDir), {
    sync: durability === "sync",
    isReplicated,
    clock: createClock(logger),
  });
  lifecycle.onClose(() => map.close());

  map.on("corruption", (partition) => {
    if (partition === undefined) {
      logger.error({}, "the store is corrupted: restoring all partitions from other replicas");
    } else {
      logger.warn({ partition }, "a partition is corrupted: restoring it from other replicas");
    }
  });
  return map;
}
