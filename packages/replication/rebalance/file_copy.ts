// The fastest way to fill an almost empty node: it fetches the files of a replica's snapshot, as
// Cassandra and ScyllaDB stream whole tables, and installs them beneath its own records. This file
// decides whether and from whom, and snapshot_transfer.ts does the rest.
//
// This is only a faster first pass of the bulk copy (bulk_copy.ts). Repair sessions still end the
// bootstrap, and after any failure the node copies key by key.
import type { NodeContext } from "../context.ts";
import type { Peer } from "../peer.ts";
import { inSyncPartitionsOf } from "../peers/remote_replica.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import {
  type InstallOptions,
  isWanted,
  OutgrownError,
  ReassignedError,
  SnapshotTransfer,
  type Source,
  type SourceSize,
  wantsMost,
} from "./snapshot_transfer.ts";

/** A smaller store is copied key by key, which takes only seconds. */
const MIN_SOURCE_BYTES = 64_000_000;

/** This node must have few records of its own, because the install carries them over key by key. */
const MAX_OWN_FRACTION = 0.1;

/** The required free space per snapshot byte, allowing for the local records and compactions. */
const SPACE_FACTOR = 1.25;

/** A bootstrap makes one attempt, unless its partitions change, and is `spent` afterwards. */
type State = { name: "idle" | "spent" } | { name: "running"; ended: Promise<void> };

export function isWorthwhile(
  source: SourceSize,
  local: { recordCount: number; availableBytes: number },
): boolean {
  return (
    source.bytes > MIN_SOURCE_BYTES &&
    wantsMost(source.wantedCount, source) &&
    local.recordCount < MAX_OWN_FRACTION * source.recordCount &&
    local.availableBytes > SPACE_FACTOR * source.bytes
  );
}

/**
 * Returns the partitions that this node is about to get: those assigned to it since the cycle has
 * begun, and those of a member on its host that is gone. Two members on one host split a replica,
 * so a replacement has only half until the other is forgotten.
 */
async function findInherited(context: NodeContext, signal: AbortSignal): Promise<number[]> {
  const { placement, rpc } = context;
  const { self, states } = placement;
  // A partition that this node had before it learned of the member may still be bootstrapping.
  const absent = ALL_PARTITIONS.filter(
    (partition) => !states.isInSync(partition) && !isWanted(context, partition),
  );
  const inherit = async (peer: Peer) => {
    const held = absent.filter((each) => placement.preferenceList(each).includes(peer.id));
    if (held.length === 0 || !peer.isAlive) {
      return held;
    }
    // After a quick restart, gossip has not yet declared the predecessor dead.
    const probe = rpc.to(peer).call("GetDigests", { partitions: [0] }, { signal });
    return probe.then(() => []).catch(() => held);
  };

  const assigned = absent.filter((partition) => placement.isAssigned(partition));
  const neighbours = placement.peers.filter(({ host }) => host !== undefined && host === self.host);
  return [...new Set(assigned.concat(...(await Promise.all(neighbours.map(inherit)))))];
}

export class FileCopy {
  readonly #context: NodeContext;
  readonly #options: InstallOptions;
  /** The peers that were too small when asked, and are not asked again in this bootstrap. */
  readonly #smallPeerIds = new Set<string>();
  #state: State = { name: "idle" };

  constructor(context: NodeContext, options: InstallOptions) {
    this.#context = context;
    this.#options = options;
  }

  /** While true, other bootstrap work waits, or the install would have to copy its records too. */
  get isRunning(): boolean {
    return this.#state.name === "running";
  }

  /** Starts the copy in the background if a peer qualifies as its source. */
  async startIfWorthwhile(signal: AbortSignal): Promise<void> {
    const { map, quarantine } = this.#context;
    const wanted = ALL_PARTITIONS.filter((partition) => isWanted(this.#context, partition));
    if (this.#state.name !== "running" && wanted.length === 0) {
      this.#reset();
    }

    const canInstall =
      map.snapshotBytes !== undefined && map.digests !== undefined && !map.isUnrecoverable;
    if (this.#state.name !== "idle" || wanted.length === 0 || !canInstall) {
      return;
    }

    const source = await this.#chooseSource(wanted, signal);
    // Do not start if the store is outdated, which the responses may only just have revealed. The
    // copy would fail, and use up the single attempt that is needed after the quarantine.
    if (source !== undefined && !quarantine.isOutdated) {
      this.#state = { name: "running", ended: this.#run(source, signal) };
    }
  }

  async idle(): Promise<void> {
    if (this.#state.name === "running") {
      await this.#state.ended;
    }
  }

  async #run(source: Source, signal: AbortSignal): Promise<void> {
    try {
      await new SnapshotTransfer(this.#context, source, signal).run(this.#options);
    } catch (error) {
      const mayRetry = error instanceof OutgrownError || error instanceof ReassignedError;
      if (!signal.aborted && !(error instanceof OutgrownError)) {
        const failure = { peer: source.peer, error: error as Error, mayRetry };
        this.#context.events.emit("snapshotFailure", failure);
      }
      if (mayRetry) {
        return this.#reset();
      }
    }
    this.#state = { name: "spent" };
  }

  #reset(): void {
    this.#state = { name: "idle" };
    this.#smallPeerIds.clear();
  }

  /** Chooses the source with the most wanted partitions, and of those the first to respond. */
  async #chooseSource(wanted: number[], signal: AbortSignal): Promise<Source | undefined> {
    const { map, placement, rpc } = this.#context;
    const availableBytes = await map.disk.availableBytes();
    const inherited = await findInherited(this.#context, signal);
    const sources: Source[] = [];
    const ask = async (peer: Peer) => {
      const registered = placement.routingTable.partitionsOf(peer.id);
      const shared = wanted.filter((partition) => registered.has(partition));
      const counts = {
        partitionCount: registered.size,
        inheritedCount: inherited.filter((partition) => registered.has(partition)).length,
      };
      if (this.#smallPeerIds.has(peer.id) || !wantsMost(shared.length, counts)) {
        return;
      }

      // Only the sizes in the response matter, so request the digests of just one partition. The
      // call also syncs the routing tables, so the peer learns of this node's registration.
      const response = await rpc.to(peer).call("GetDigests", { partitions: [0] }, { signal });
      const bytes = response.snapshotBytes ?? 0;
      if (bytes <= MIN_SOURCE_BYTES) {
        this.#smallPeerIds.add(peer.id);
      }

      const inSync = inSyncPartitionsOf(response);
      sources.push({
        peer,
        bytes,
        recordCount: response.keyCount + response.tombstoneCount,
        ...counts,
        wantedCount: shared.filter((partition) => inSync.has(partition)).length,
      });
    };
    // Skip a peer that fails. The session that follows reports it, and the next cycle asks again.
    await Promise.allSettled(placement.livePeers.map(ask));

    const local = { recordCount: map.recordCount, availableBytes };
    return sources
      .filter((source) => isWorthwhile(source, local))
      .sort((a, b) => b.wantedCount - a.wantedCount)[0];
  }
}
