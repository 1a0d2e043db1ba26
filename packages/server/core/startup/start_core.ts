// Starts the components of a node in dependency order: storage and replication, then gossip.
//
// Replication needs the member list from gossip, and gossip calls back into replication. To break
// that cycle, the replicator reads its peers from a `NodeMembership`, which is created first and is
// connected to gossip last.
import { open } from "node:fs/promises";
import { devNull } from "node:os";
import { parseDuration } from "@dnd/api";
import { Pacer, resultWithin, TaskList } from "@dnd/async";
import { parseHostPort } from "@dnd/gossip";
import type { Credentials } from "../../access/credentials.ts";
import { defaultNodeName } from "../../addresses.ts";
import type { Logger, NodeSettings } from "../../options.ts";
import { Activity } from "../activity/activity.ts";
import { type Core, OPERATION_DRAIN_TIMEOUT_MS } from "../core.ts";
import { DataDirectory } from "../data_directory.ts";
import { recordReplicationEvents } from "../event_log.ts";
import { FailureLog } from "../failure_log.ts";
import { moveToCluster } from "../membership/cluster_id.ts";
import { checkPreconditions, decommission } from "../membership/decommission.ts";
import { checkRuntimeSupportsPeers } from "../membership/membership.ts";
import { assertUniqueNodeId } from "../membership/peer_port.ts";
import { newNodeState } from "../node_state.ts";
import { checkReadiness, isCutOff, logReadiness } from "../readiness.ts";
import { Lifecycle } from "./lifecycle.ts";
import { type GossipComponents, startGossip } from "./start_gossip.ts";
import { type ReplicationComponents, startReplication } from "./start_replication.ts";
import type { StartupContext } from "./startup_context.ts";

const DISK_PROBE_INTERVAL_MS = 1_000;
const FILE_DESCRIPTOR_CHECK_INTERVAL_MS = 5_000;

/** A disk that needs longer for its first probes shows as stalled, so the start need not wait. */
const MAX_DISK_ASSESSMENT_MS = 10_000;

/**
 * Opens the store, binds the peer port and starts to contact the cluster, without waiting for a
 * response. If the start fails, nothing stays open, and a newly created data directory is removed.
 *
 * @throws {Error} with a `code` if the user can fix the cause, such as a port that is in use
 */
export async function startCore(
  settings: NodeSettings,
  credentials: Credentials,
  logger: Logger,
): Promise<Core> {
  const { cluster, dataDir, rejoin } = settings;
  const directory =
    dataDir === undefined ? undefined : await DataDirectory.open(dataDir, { rejoin });
  const failures = new FailureLog(logger);
  const lifecycle = new Lifecycle(logger, failures);
  const activity = new Activity(parseDuration(settings.slowThreshold) ?? Infinity, logger);
  lifecycle.onClose(() => activity.close());

  try {
    const savedState = (await directory?.readNodeState(cluster)) ?? newNodeState(cluster);
    checkRuntimeSupportsPeers(settings, savedState.membership);
    const state = await moveToCluster(savedState, { settings, directory, credentials, logger });
    const work = { pacer: new Pacer(), tasks: new TaskList() };
    const context = {
      settings,
      logger,
      failures,
      activity,
      lifecycle,
      directory,
      credentials,
      work,
      state,
    };

    const replicationComponents = await startReplication(context);
    if (!settings.ephemeral) {
      // Judge the disk before joining. A slow one would otherwise count as healthy for the first
      // seconds, just when a rolling restart decides whether to stop the next member.
      const assessed = replicationComponents.map.writer
        .assessDisk()
        .catch((error: unknown) => failures.recordFailure("probe-disk", error));
      await resultWithin(assessed, MAX_DISK_ASSESSMENT_MS);
    }
    await assertUniqueNodeId(replicationComponents.rpcClient, state);
    const gossipComponents = await startGossip(context, replicationComponents);

    const core = createCore(context, { ...replicationComponents, ...gossipComponents });
    logReadiness(core, lifecycle);
    recordReplicationEvents(core, lifecycle);
    if (!core.settings.ephemeral) {
      lifecycle.repeat(() => core.map.writer.probe(), {
        name: "probe-disk",
        intervalMs: DISK_PROBE_INTERVAL_MS,
      });
    }
    lifecycle.repeat(() => checkFileDescriptors(failures), {
      name: "check-file-descriptors",
      intervalMs: FILE_DESCRIPTOR_CHECK_INTERVAL_MS,
    });
    return core;
  } catch (error) {
    try {
      await lifecycle.close();
      directory?.removeIfNew();
    } finally {
      directory?.unlock();
    }
    throw error;
  }
}

/**
 * Reports when the process has run out of file descriptors, by trying to open a file. Node.js drops
 * new connections in that state without emitting an error.
 */
async function checkFileDescriptors(failures: FailureLog): Promise<void> {
  try {
    await (await open(devNull)).close();
  } catch (cause) {
    // Other errors, such as those of a sandbox, say nothing about the limit.
    const { code } = cause as NodeJS.ErrnoException;
    if (code === "EMFILE" || code === "ENFILE") {
      const message = "No file descriptor is free; raise the limit (ulimit -n)";
      const error = new Error(message, { cause });
      failures.report("accepting a connection", error);
      throw error;
    }
  }
}

function createCore(
  context: StartupContext,
  components: ReplicationComponents & GossipComponents,
): Core {
  const { settings, logger, failures, lifecycle, directory, credentials } = context;
  const { map, replicator, gossip, metadata, rpcClient, rpcServer, keyCheck } = components;

  let isDecommissioned = false;
  let closing: Promise<void> | undefined;

  async function close(depart?: () => Promise<void>): Promise<void> {
    try {
      // Drain before departing. Peers refuse the RPCs of a former member, so a write in progress
      // would have an unknown outcome.
      await replicator.coordinator.drain(OPERATION_DRAIN_TIMEOUT_MS);
      await depart?.();
    } finally {
      await lifecycle.close().finally(() => directory?.unlock());
    }
  }

  gossip.on("conflict", (message) => {
    logger.error({}, message);
    // Another running node has the same id, so start no further operation. Do not withdraw from any
    // partition, because that would change the registration of the other node.
    closing ??= close();
  });

  return {
    ...context.work,
    settings,
    logger,
    id: gossip.id,
    name: settings.name ?? defaultNodeName(parseHostPort(gossip.address).port),
    map,
    replicator,
    gossip,
    failures,
    activity: context.activity,
    credentials,
    events: components.events,
    memberLog: components.memberLog,
    keyCheck,
    lastBackupAt: new Map(),
    refusal: components.founding.refusal,
    corruptionCount: components.corruptionCount,
    readiness: (options) => checkReadiness(components, options),
    isCutOff: (reach) => isCutOff(components, reach),
    seemsAlive(peerId) {
      const member = gossip.members().find(({ id }) => id === peerId);
      return member?.state === "alive" && !member.stalled && rpcClient.isConnectedTo(peerId);
    },
    init: (options) => components.founding.init(options),
    advertise: (ports) => metadata.publish(ports),
    async applyKeys() {
      const { keyring } = credentials;
      if (keyring !== undefined) {
        rpcClient.setKeys(keyring.psks);
        rpcServer.setKeys(keyring.psks);
        keyCheck.setKeys(keyring);
        await gossip.setKeys(keyring.keys);
      }
    },
    checkDecommission: async () => checkPreconditions(components, await map.disk.diskUsage()),
    async decommission(signal) {
      const warnings = await decommission(components, await map.disk.diskUsage(), signal);
      isDecommissioned = true;
      return warnings;
    },
    close() {
      closing ??= close(() => (isDecommissioned ? gossip.leave() : withdraw(components, logger)));
      return closing;
    },
    isClosed: () => closing !== undefined,
  };
}

/**
 * Gives up the partitions that this node has not finished taking over. A newcomer that has none
 * left leaves the cluster, because it may never return.
 */
async function withdraw(
  { replicator, gossip }: Pick<Core, "replicator" | "gossip">,
  logger: Logger,
): Promise<void> {
  try {
    const shouldLeave = await replicator.membership.withdraw();
    if (shouldLeave) {
      logger.info({}, "leaving the cluster, because this node has not taken over any partition");
      await gossip.leave();
    }
  } catch (error) {
    logger.warn({ err: error }, "cannot withdraw from unfinished partitions before stopping");
  }
}
