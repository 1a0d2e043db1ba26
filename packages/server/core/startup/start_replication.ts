import { eventLoopUtilization } from "node:perf_hooks";
import { parseDuration } from "@dnd/api";
import {
  RpcClient,
  RpcServer,
  type ReplacementOptions,
  Replicator,
  type SealProblem,
} from "@dnd/replication";
import { VersionedMap } from "@dnd/store";
import { Clock } from "@dnd/store/replica";
import { needsLocalKey } from "../../access/local_key.ts";
import type { Logger, NodeSettings } from "../../options.ts";
import type { FailureLog } from "../failure_log.ts";
import { quarantinePath, storePath } from "../data_directory.ts";
import { DataLossReport } from "../data_loss_report.ts";
import { EventLog } from "../event_log.ts";
import { KeyCheck } from "../membership/key_check.ts";
import { NodeMembership } from "../membership/membership.ts";
import { cacheSizeWarning, resolveCacheBytes } from "./cache_size.ts";
import type { StartupContext } from "./startup_context.ts";

const RESYNC_NOTICE =
  "its partitions are out of sync until they are merged with any other replicas";

const SEAL_PROBLEMS: Record<SealProblem, { reason: string; isCorruption: boolean }> = {
  corrupted: { reason: "placement.pb is corrupted", isCorruption: true },
  outdated: { reason: "placement.pb is older than the store", isCorruption: true },
  "other-node": { reason: "this node has a new id", isCorruption: false },
  "store-unflushed": {
    reason: "this node did not stop cleanly, and ran with --durability async",
    isCorruption: false,
  },
  "store-damaged": {
    reason: "the store is corrupted, or was deleted or replaced, and may have lost data",
    isCorruption: true,
  },
};

export interface ReplicationComponents {
  map: VersionedMap;
  membership: NodeMembership;
  replicator: Replicator;
  rpcClient: RpcClient;
  rpcServer: RpcServer;
  keyCheck: KeyCheck;
  events: EventLog;
  corruptionCount: () => number;
}

/** What a node reads from its data directory before it replicates. */
interface SavedState {
  map: VersionedMap;
  placement: Uint8Array | undefined;
  membership: NodeMembership;
  dataLossReport: DataLossReport;
}

/** Opens the store, and creates the replicator and its RPC transport. No port is bound yet. */
export async function startReplication(context: StartupContext): Promise<ReplicationComponents> {
  const { settings, logger, directory, state } = context;
  const placement = await directory?.readPlacement();
  const membership = new NodeMembership(state.membership, context);
  const dataLossReport = new DataLossReport(settings.dataDir, logger, () => membership.members);
  const map = await openStore(context);
  return createComponents(context, { map, placement, membership, dataLossReport });
}

/**
 * This is synchronous, because the replicator has to be listening by the next turn of the event
 * loop, when the store reports corruption that it found while opening.
 */
function createComponents(
  context: StartupContext,
  { map, placement, membership, dataLossReport }: SavedState,
): ReplicationComponents {
  const { settings, logger, activity, lifecycle, directory, credentials, state } = context;
  const { keyring } = credentials;
  const { cluster, dataDir, zone, group, weight } = settings;
  const { id, lastInMajorityAt } = state;
  let corruptionCount = 0;
  map.on("corruption", () => corruptionCount++);

  const peerIdentity = {
    cluster,
    clusterId: () => membership.clusterId,
    id,
    psks: keyring?.psks ?? [],
  };
  const rpcClient = new RpcClient(peerIdentity);
  const isLocalKey = needsLocalKey(settings);
  const keyCheck = new KeyCheck({ cluster, keyring, isLocalKey, rpcClient, logger });
  const replicator = new Replicator({
    ...context.work,
    map,
    self: {
      id,
      zone,
      group,
      weight,
      // The host depends on the advertised address, which is known once the peer port is bound.
      get host() {
        return membership.host;
      },
    },
    replicationFactor: settings.replicas,
    isEphemeral: settings.ephemeral,
    peers: () => membership.peers,
    idleTimeMs: () => eventLoopUtilization().idle,
    isLoadingMembers: () => !membership.isConnected,
    lacksClusterId: membership.clusterId === undefined,
    founding: () => membership.founding,
    savedPlacement: placement,
    storeId: state.storeId,
    savePlacement: async (bytes) => directory?.writePlacement(bytes),
    transport: rpcClient.send,
    spansRegions: settings.profile === "wan",
    lastInMajorityAt,
    consistency: settings.consistency,
    quarantineLocation: (cutoff) => dataDir && quarantinePath(dataDir, cutoff),
    hasDeparted: (memberId) => membership.hasDeparted(memberId),
    replacement: replacementOptions(settings, membership),
    otherIssues: () => [
      ...keyCheck.issues,
      ...membership.issues,
      ...dataLossReport.issues(),
      ...activity.overload.issues,
    ],
    activity: () => ({ ...activity.report(), cache: map.cache.status() }),
    credentials: () => credentials.status,
    async onInitialize({ total, lost }) {
      if (lost > 0) {
        await dataLossReport.record(lost);
      } else {
        const message = "no in-sync replica was left: serving the writes that any replica has";
        logger.warn({ partitions: total }, message);
      }
    },
  });
  lifecycle.onClose(() => replicator.close());
  if (settings.ephemeral) {
    const isHealthy = () => replicator.status.reportedHealth().health === "healthy";
    replicator.events.on("sync", () => dataLossReport.observeHealth(isHealthy));
  }
  if (logSealProblem({ map, replicator }, logger)) {
    corruptionCount++;
  }
  // The client closes first, which aborts any RPC that the replicator would otherwise wait for.
  lifecycle.onClose(() => rpcClient.close());

  const rpcServer = new RpcServer(peerIdentity, replicator.handleRpc, {
    onRejection: (reason) => replicator.events.emit("rejection", reason),
    onError: (error) => context.failures.report("serving a peer", error),
  });
  lifecycle.onClose(() => rpcServer.close());

  const events = new EventLog(map.clock);
  events.record("info", "This node started");
  reportFailures({ map, replicator }, context.failures);
  reportOldData({ replicator, events }, context);
  reportFileCopies(replicator, logger);
  return {
    map,
    membership,
    replicator,
    rpcClient,
    rpcServer,
    keyCheck,
    events,
    corruptionCount: () => corruptionCount,
  };
}

/** Returns whether the problem is a corruption that the store does not report itself. */
function logSealProblem(
  { map, replicator }: Pick<ReplicationComponents, "map" | "replicator">,
  logger: Logger,
): boolean {
  const problem = replicator.seal.problem;
  if (problem === undefined || map.dataLoss?.cause === "corruption") {
    return false;
  }

  const { reason, isCorruption } = SEAL_PROBLEMS[problem];
  logger[isCorruption ? "error" : "warn"]({}, `${reason}: ${RESYNC_NOTICE}`);
  return isCorruption;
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

function reportFileCopies({ events }: Replicator, logger: Logger): void {
  events.on("snapshotInstall", ({ peer, bytes, partitionCount, pauseMs }) => {
    const figures = { bytes, partitions: partitionCount, pauseMs: Math.round(pauseMs) };
    logger.info({ peer: peer.name, ...figures }, "installed a peer's snapshot");
  });
  events.on("snapshotFailure", ({ peer, error, mayRetry }) => {
    const fields = { peer: peer.name, reason: error.message };
    const next = mayRetry ? "trying again" : "copying keys instead";
    logger.warn(fields, `cannot use a peer's snapshot: ${next}`);
  });
}

function reportOldData(
  { replicator, events }: Pick<ReplicationComponents, "replicator" | "events">,
  { settings: { dataDir }, logger }: StartupContext,
): void {
  replicator.events.on("rejoin", ({ absentMs }) => {
    logger.warn({ absentMs }, "this node was removed while it was absent: rejoining");
  });

  let lastCutoff: number | undefined;
  replicator.events.on("quarantine", ({ count, cutoff }) => {
    const fate =
      dataDir === undefined
        ? "discarded, as this node has no data directory"
        : `moved to ${quarantinePath(".", cutoff)} in the data directory`;
    const message =
      `Entries from before ${new Date(cutoff).toISOString()} were ${fate}. They may ` +
      "include deleted keys whose tombstones are purged. The other replicas refill this node: " +
      "see /docs/operations.md#quarantine";
    logger.warn({ count, directory: dataDir && quarantinePath(dataDir, cutoff) }, message);

    // One quarantine can take many steps, which would displace all other events.
    if (cutoff !== lastCutoff) {
      lastCutoff = cutoff;
      events.record("warn", message);
    }
  });
}

function replacementOptions(
  { replaceAfter }: NodeSettings,
  membership: NodeMembership,
): ReplacementOptions | undefined {
  const afterMs = replaceAfter === "off" ? undefined : parseDuration(replaceAfter);
  if (afterMs === undefined) {
    return undefined;
  }
  return { afterMs, removeMember: (member) => membership.replace(member) };
}

/**
 * Creates the store's clock, and logs its steps. The time is unconfirmed until the replicator has
 * told the clock which peers to compare it with.
 */
function createClock(logger: Logger, now: (() => number) | undefined): Clock {
  return new Clock({ wallClock: now, isTrusted: now !== undefined }).on("step", (stepMs) => {
    const step = `${Math.round(Math.abs(stepMs) / 1000)} s ${stepMs > 0 ? "forwards" : "backwards"}`;
    logger.warn({ stepMs }, `the system clock has stepped ${step}`);
  });
}

async function openStore(context: StartupContext): Promise<VersionedMap> {
  const { settings, logger, lifecycle, work } = context;
  const { dataDir, durability } = settings;
  const cacheBytes = resolveCacheBytes(settings);
  const map = await VersionedMap.open(dataDir && storePath(dataDir), {
    ...work,
    cacheBytes,
    sync: durability === "sync",
    clock: createClock(logger, settings.now),
  });
  lifecycle.onClose(() => map.close());
  logger.info({ cacheBytes }, `caching up to ${Math.round(cacheBytes / 2 ** 20)} MiB of records`);
  const cacheWarning = cacheSizeWarning(cacheBytes);
  if (cacheWarning !== undefined) {
    logger.warn({ cacheBytes }, cacheWarning);
  }
  if (map.dataLoss?.lacksCommits === true) {
    logger.warn({}, "the store lacks writes that it had not flushed: its logs are in map/lost");
  }

  map.on("corruption", (partition) => {
    if (partition === undefined) {
      const reason = `the store is corrupted and may have lost data (${map.dataLoss?.description})`;
      logger.error({}, `${reason}: ${RESYNC_NOTICE}`);
    } else {
      logger.warn({ partition }, "a partition is corrupted: restoring it from other replicas");
    }
  });
  return map;
}
