// Creates and connects the components of a node, from the lowest layer up.
import type { WorkContext } from "@dnd/async";
import type { Entry } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { ProposalShrinker } from "./atomic/shrinker.ts";
import { IntentWatchdog } from "./atomic/transaction/intent_watchdog.ts";
import { RecordSettler } from "./atomic/transaction/settler.ts";
import { ChangeFeed } from "./changes/change_feed.ts";
import type { NodeContext } from "./context.ts";
import { read } from "./coordinator/read.ts";
import { StrictReplicas } from "./coordinator/strict_replicas.ts";
import { Gate, type GateOptions } from "./gate/gate.ts";
import { StartupBarrier } from "./gate/startup_barrier.ts";
import type { ReplicationEmitter } from "./events.ts";
import { ClockSync } from "./heartbeat/clock_sync.ts";
import { Heartbeats } from "./heartbeat/heartbeats.ts";
import { HintDelivery } from "./hints/hint_delivery.ts";
import { HintStore } from "./hints/hint_store.ts";
import { MaintenanceLoop, type MaintenanceOptions } from "./maintenance.ts";
import { PauseDetector, type PauseOptions } from "./link/pause_detector.ts";
import { Sweep } from "./link/sweep.ts";
import { PeerTable } from "./peers/peer_table.ts";
import { ReportTable } from "./peers/report_table.ts";
import type { Placement } from "./placement/placement.ts";
import { InboundValues } from "./replica/inbound_values.ts";
import { LocalReplica } from "./replica/local_replica.ts";
import { IntentTable } from "./replica/intent_table.ts";
import { VoteTimes } from "./replica/late_writes.ts";
import { Quarantine, type QuarantineOptions } from "./replica/quarantine.ts";
import { toEntry } from "./replica/replica.ts";
import { SnapshotSource } from "./replica/snapshot_source.ts";
import { watchForDamage } from "./replica/suspect_values.ts";
import type { PeerTransport } from "./rpc/transport.ts";

export interface ComponentOptions extends QuarantineOptions, PauseOptions {
  /** The local store. The caller opens it, and closes it after the replicator. */
  map: VersionedMap;
  /** Delivers RPCs to peers. The peers pass them to their own `handleRpc`. */
  transport: PeerTransport;
  /**
   * Whether members may be far apart. Distant peers are then not reported as slow. Default: false.
   */
  spansRegions?: boolean;
  /** How many receipts a key keeps. For tests. Default: 1,000. */
  maxReceipts?: number | undefined;
}

export interface NodeComponents extends NodeContext {
  readonly shrinker: ProposalShrinker;
  readonly changeFeed: ChangeFeed;
  readonly snapshots: SnapshotSource;
  readonly hintDelivery: HintDelivery;
  readonly heartbeats: Heartbeats;
}

export interface RunningComponents extends NodeComponents {
  readonly clockSync: ClockSync;
  readonly maintenance: MaintenanceLoop;
  readonly gate: Gate;
  readonly intentWatchdog: IntentWatchdog;
}

/** Creates the components that serve requests and RPCs. It starts no background work. */
export function createComponents(
  placement: Placement,
  events: ReplicationEmitter,
  options: ComponentOptions & WorkContext,
): NodeComponents {
  const { map, pacer, tasks, transport, spansRegions, maxReceipts } = options;
  const quarantine = new Quarantine({ map, placement }, events, options);
  const hints = new HintStore({ placement, events });
  const rpc = new PeerTable({ placement, transport, events, quarantine, hints, spansRegions });
  const changeFeed: ChangeFeed = new ChangeFeed({ map, placement, rpc, events }, (key, signal) =>
    readStored({ ...context, priority: "unpaced" }, key, signal),
  );
  const publish = changeFeed.publish.bind(changeFeed);
  const forward = (entry: Entry) => rpc.replicateAsync(entry);
  const intents = new IntentTable(map);
  const voteTimes = new VoteTimes(map.clock);
  const replica = { intents, voteTimes, map, pacer, tasks, placement, publish, forward };
  const pauses = new PauseDetector(options);
  const replicasFor = (signal: AbortSignal): StrictReplicas =>
    new StrictReplicas(context, { level: "quorum", signal, awaitsOwnVote: true }).ignoringIntents();
  const shrinker = new ProposalShrinker({ clock: map.clock, replicasFor });
  const settler: RecordSettler = new RecordSettler(map.clock, events, {
    replicasFor,
    shrinker,
    async probe(memberId, record, timeoutMs) {
      const peer = placement.findPeer(memberId);
      const response = await (peer &&
        rpc.to(peer).call("ProbeTransaction", { record }, { timeoutMs }));
      return response?.isRunning === true;
    },
  });
  const context: NodeContext = {
    settler,
    shrinker,
    ...replica,
    localReplica: new LocalReplica(replica),
    inbound: new InboundValues(map),
    pauses,
    sweep: new Sweep(),
    rpc,
    reports: new ReportTable(placement.self.id),
    hints,
    events,
    quarantine,
    maxReceipts,
  };

  const hintDelivery = new HintDelivery(context);
  const heartbeats = new Heartbeats(context, hintDelivery);
  const snapshots = new SnapshotSource(context);
  return { ...context, shrinker, changeFeed, snapshots, hintDelivery, heartbeats };
}

/** Reads a key's entry or tombstone at `quorum`. It is background work, and skips the gate. */
async function readStored(
  context: NodeContext,
  key: string,
  signal: AbortSignal,
): Promise<Entry | undefined> {
  const { quarantine } = context;
  const work = () => read(context, key, "value", { level: "quorum", signal });
  const { record } = await quarantine.guard(work);
  quarantine.checkCurrent();
  return record && toEntry(record);
}

/** Adds the components that work in the background, and starts them. */
export function startComponents(
  context: NodeComponents,
  options: MaintenanceOptions & GateOptions,
): RunningComponents {
  const { map, placement, heartbeats } = context;
  context.pauses.start();
  watchForDamage(context);
  map.on("earlyExpiry", (partition) => {
    if (placement.peers.length > 0) {
      void placement.markOutOfSync([partition]);
    }
  });

  const clockSync = new ClockSync(map.clock, context);
  const maintenance = new MaintenanceLoop(context, options);
  // Load the cache only after the catch-up, which reads the same disk and delays readiness.
  map.preload({ postponeWhile: () => !maintenance.hasCaughtUp });
  heartbeats.on("response", (result) => clockSync.recordHeartbeat(result));
  heartbeats.start();
  const startup = new StartupBarrier(placement, {
    hasCaughtUp: () => maintenance.hasCaughtUp,
    isClockSettled: () => clockSync.isSettled,
  });
  return {
    ...context,
    clockSync,
    maintenance,
    intentWatchdog: new IntentWatchdog(context),
    gate: new Gate(context, startup, options),
  };
}
