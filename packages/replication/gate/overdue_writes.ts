// Redis clients and curl send no tags (coordinator/tags.ts), but many of them give up on a silent
// node, resend the write elsewhere, and go on. The node that resumes would then apply the first
// copy over the later writes. It therefore refuses an *overdue* write whose key has been written
// since the delay began. A write is overdue in four cases:
//
// - It is a step of a prefix delete that goes on, although its client has given up.
// - The process has been paused since the request may have been sent.
// - It has waited as long as a pause, while this node was cut off from its key's majority.
// - It is unconditional, and its own first phase, or a commit that it has waited for, took as long.
//
// The last two do not apply to a degraded write, which has had to wait before it could give up on
// its quorum, and which must succeed on a lone node.
//
// Queueing and contention alone make no write overdue, or an overloaded node would refuse every
// update of a counter that is busy on all nodes.
//
// This is a best effort. It compares clocks, and cannot see a delay in the network. But it only
// ever refuses a write that has had no effect, so it cannot break a guarantee.
import { DndError } from "@dnd/api";
import { performance } from "@dnd/async";
import type { VersionedMap } from "@dnd/store";
import { firstStamp, lastStamp, versionTime } from "@dnd/store/replica";
import type { ClientRequest, NetworkClient } from "./client_request.ts";
import { MIN_PAUSE_MS, type PauseDetector } from "../link/pause_detector.ts";

/**
 * A write within this time after a request is concurrent with it, and no retry. The node therefore
 * need not remember the versions of the writes that it has run as promptly.
 */
const CONCURRENT_MS = 100;

/** Versions have whole milliseconds, and are created shortly after their write was checked. */
const ROUNDING_MS = 5;

const MAX_REMEMBERED_STAMPS = 100_000;

/** Checks the writes of one request on one key. */
export interface OverdueGuard {
  /** Records how the first phase of an unconditional write has gone. */
  recordFirstPhase(phase: FirstPhase): void;
  /** Whether the process has been paused since the request may have been sent. */
  hasSatThroughPause(): boolean;
  /**
   * Whether a version is newer than a prefix delete whose client still seems to wait. That client
   * may have hung up before it wrote the version, because sockets are read in any order.
   */
  mayMissHangUp(version: string): boolean;
  /** Whether it is a step of a prefix delete that ends with its client, who has given up. */
  isCancelled(): boolean;
  /** Returns the error that refuses a write, if it must not replace this version of its key. */
  refusalOf(version: string): DndError | undefined;
  /** Receives the version of each write that is not refused. */
  recordVersion(version: string): void;
}

interface FirstPhase {
  durationMs: number;
  isDegraded: boolean;
}

interface GuardedWrite {
  key: string;
  kind: "write" | "update";
  receivedAt: number;
  client: NetworkClient;
  firstPhase?: FirstPhase;
}

/** Whether this node has been cut off from most of a key's replicas since a monotonic time. */
type WasCutOff = (key: string, since: number) => boolean;

/** How a write has been delayed. */
interface Delay {
  /** What was written after this time, by the monotonic clock, may be newer than the write. */
  since: number;
  /** Undefined if the write is not overdue. */
  cause: "pause" | "hold-up" | "given-up" | undefined;
}

export class OverdueWrites {
  readonly #map: VersionedMap;
  readonly #pauses: PauseDetector;
  readonly #wasCutOff: WasCutOff;
  /** The stamps that this node has created for delayed writes, each with its write's `since`. */
  #ownStamps = new Map<string, number>();
  #olderStamps = new Map<string, number>();
  #slowCommitAt = -Infinity;

  constructor(map: VersionedMap, pauses: PauseDetector, wasCutOff: WasCutOff) {
    this.#map = map;
    this.#pauses = pauses;
    this.#wasCutOff = wasCutOff;
    map.on("commit", ({ durationMs }) => {
      if (durationMs >= MIN_PAUSE_MS) {
        this.#slowCommitAt = performance.now();
      }
    });
  }

  /** Returns undefined for a caller in this process, which has been paused with the node. */
  guardFor(
    key: string,
    request: ClientRequest | undefined,
    kind: GuardedWrite["kind"],
  ): OverdueGuard | undefined {
    if (request?.client === undefined) {
      return undefined;
    }
    const write: GuardedWrite = {
      key,
      kind,
      receivedAt: request.receivedAt,
      client: request.client,
    };
    return {
      recordFirstPhase: (phase) => void (write.firstPhase = phase),
      hasSatThroughPause: () => this.#delayOf(write)?.cause === "pause",
      mayMissHangUp: (version) =>
        write.client.hasGivenUp?.() === false &&
        versionTime(lastStamp(version)) > this.#timeAt(prefixDeleteStart(write)),
      isCancelled: () => write.client.hasGivenUp?.() === true && write.client.hasLeft(),
      refusalOf: (version) => this.#refusalOf(key, version, this.#delayOf(write)),
      recordVersion: (version) => this.#recordVersion(version, this.#delayOf(write)),
    };
  }

  /** Returns undefined for a prompt write. */
  #delayOf(write: GuardedWrite): Delay | undefined {
    const { receivedAt } = write;
    const pausedSince = this.#pauses.pausedSince(receivedAt);
    if (write.client.hasGivenUp?.() === true) {
      const since = Math.min(prefixDeleteStart(write), pausedSince ?? Infinity);
      return { since, cause: "given-up" };
    }
    if (pausedSince !== undefined) {
      return { since: pausedSince, cause: "pause" };
    }

    const waitedMs = performance.now() - receivedAt;
    if (waitedMs < CONCURRENT_MS) {
      return undefined;
    }
    const isOverdue = waitedMs >= MIN_PAUSE_MS && this.#wasHeldUp(write);
    return { since: receivedAt + CONCURRENT_MS, cause: isOverdue ? "hold-up" : undefined };
  }

  #wasHeldUp({ key, kind, receivedAt, firstPhase }: GuardedWrite): boolean {
    if (firstPhase?.isDegraded === true) {
      return false;
    }

    const hadSlowDisk = this.#slowCommitAt >= receivedAt || this.#map.writer.isStalled;
    const wasSlow = (firstPhase?.durationMs ?? 0) >= MIN_PAUSE_MS || hadSlowDisk;
    // Peers also seem silent to a node that is too busy to read their responses.
    const wasSplit = this.#wasCutOff(key, receivedAt) && !this.#pauses.hasLaggedSince(receivedAt);
    return (kind === "write" && wasSlow) || wasSplit;
  }

  #refusalOf(key: string, version: string, delay: Delay | undefined): DndError | undefined {
    if (delay?.cause === undefined) {
      return undefined;
    }

    // Versions do not name their node. Those of this node's own writes do not count if they were
    // delayed at least as long, or a pipeline on one key would be refused after its first command.
    const delayMs = performance.now() - delay.since;
    const sinceTime = this.#timeAt(delay.since);
    const isNewer = (stamp: string) =>
      versionTime(stamp) > sinceTime &&
      (this.#ownStamps.get(stamp) ?? this.#olderStamps.get(stamp) ?? Infinity) > delay.since;
    if (!isNewer(firstStamp(version)) && !isNewer(lastStamp(version))) {
      return undefined;
    }

    return new DndError(
      "not-ready",
      `Cannot write ${JSON.stringify(key)}: this node has delayed the write for up to ` +
        `${Math.round(delayMs)} ms, and the key has been written meanwhile. ` +
        "Retry it if you still need it",
    );
  }

  /** Converts a monotonic time to the latest time that a version from that moment can have. */
  #timeAt(monotonicMs: number): number {
    return this.#map.clock.now() - (performance.now() - monotonicMs) + ROUNDING_MS;
  }

  #recordVersion(version: string, delay: Delay | undefined): void {
    if (delay === undefined) {
      return;
    }
    if (this.#ownStamps.size >= MAX_REMEMBERED_STAMPS / 2) {
      this.#olderStamps = this.#ownStamps;
      this.#ownStamps = new Map();
    }
    this.#ownStamps.set(lastStamp(version), delay.since);
  }
}

/**
 * A prefix delete must remove what the earlier requests of its connection have written. They have
 * either ended by the returned time, or have waited so long that their stamps are remembered.
 */
function prefixDeleteStart({ client, receivedAt }: GuardedWrite): number {
  return Math.min(client.workStartedAt ?? receivedAt, receivedAt + CONCURRENT_MS);
}
