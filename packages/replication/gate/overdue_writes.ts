// Redis clients and curl send no tags (coordinator/tags.ts), but many of them give up on a silent
// node, resend the write elsewhere, and go on. The node that resumes would then apply the first
// send over the later writes. It therefore refuses an *overdue* write whose key has been written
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
import type { KeyVersion } from "@dnd/protocol";
import type { VersionedMap } from "@dnd/store";
import { firstStamp, lastStamp, versionTime } from "@dnd/store/replica";
import type { ClientRequest } from "./client_request.ts";
import { MIN_PAUSE_MS, type PauseDetector } from "../link/pause_detector.ts";

/**
 * A write within this time after a request is concurrent with it, and no retry. The node therefore
 * need not remember the versions of the writes that it has run as promptly.
 */
const CONCURRENT_MS = 100;

/** Versions have whole milliseconds, and are created shortly after their write was checked. */
const ROUNDING_MS = 5;

const MAX_REMEMBERED_STAMPS = 100_000;

/** How the first phase of an unconditional write has gone. */
interface FirstPhase {
  durationMs: number;
  isDegraded: boolean;
}

/** Whether this node has been cut off from most of a key's replicas since a monotonic time. */
type WasCutOff = (key: string, since: number) => boolean;

/** How a write has been delayed. */
interface Delay {
  /** What was written after this time, by the monotonic clock, may be newer than the write. */
  since: number;
  /** A write that has merely `waited` is overdue only if it was also held up. */
  cause: "pause" | "given-up" | "waited";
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

  /**
   * Whether a version is newer than a prefix delete whose client still seems to wait. That client
   * may have hung up before it wrote the version, because sockets are read in any order.
   */
  mayMissHangUp(request: ClientRequest, version: string): boolean {
    return (
      request.client?.hasGivenUp?.() === false &&
      versionTime(lastStamp(version)) > this.#timeAt(prefixDeleteStart(request))
    );
  }

  /** Whether a request is a step of a prefix delete that ends with its client, who has given up. */
  isCancelled({ client }: ClientRequest): boolean {
    return client?.hasGivenUp?.() === true && client.hasLeft();
  }

  /**
   * Returns the error that refuses a write, if it must not replace this version of its key.
   *
   * @param firstPhase absent for an update
   */
  refusalOf(
    request: ClientRequest,
    { key, version }: KeyVersion,
    firstPhase?: FirstPhase,
  ): DndError | undefined {
    const delay = this.#delayOf(request);
    if (
      delay === undefined ||
      (delay.cause === "waited" && !this.#wasHeldUp(request, key, firstPhase))
    ) {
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

  /** Receives the version of each write that is not refused. */
  recordVersion(request: ClientRequest, version: string): void {
    const delay = this.#delayOf(request);
    if (delay === undefined) {
      return;
    }
    if (this.#ownStamps.size >= MAX_REMEMBERED_STAMPS / 2) {
      this.#olderStamps = this.#ownStamps;
      this.#ownStamps = new Map();
    }
    this.#ownStamps.set(lastStamp(version), delay.since);
  }

  /** Returns undefined for a prompt write, and for a caller that was paused with this process. */
  #delayOf(request: ClientRequest): Delay | undefined {
    const { client, receivedAt } = request;
    if (client === undefined) {
      return undefined;
    }

    const pausedSince = this.#pauses.pausedSince(receivedAt);
    if (client.hasGivenUp?.() === true) {
      const since = Math.min(prefixDeleteStart(request), pausedSince ?? Infinity);
      return { since, cause: "given-up" };
    }
    if (pausedSince !== undefined) {
      return { since: pausedSince, cause: "pause" };
    }
    const since = receivedAt + CONCURRENT_MS;
    return performance.now() < since ? undefined : { since, cause: "waited" };
  }

  #wasHeldUp({ receivedAt }: ClientRequest, key: string, firstPhase?: FirstPhase): boolean {
    if (performance.now() - receivedAt < MIN_PAUSE_MS || firstPhase?.isDegraded === true) {
      return false;
    }

    const hadSlowDisk = this.#slowCommitAt >= receivedAt || this.#map.writer.isStalled;
    const wasSlow = (firstPhase?.durationMs ?? 0) >= MIN_PAUSE_MS || hadSlowDisk;
    // Peers also seem silent to a node that is too busy to read their responses.
    const wasSplit = this.#wasCutOff(key, receivedAt) && !this.#pauses.hasLaggedSince(receivedAt);
    return (firstPhase !== undefined && wasSlow) || wasSplit;
  }

  /** Converts a monotonic time to the latest time that a version from that moment can have. */
  #timeAt(monotonicMs: number): number {
    return this.#map.clock.now() - (performance.now() - monotonicMs) + ROUNDING_MS;
  }
}

/**
 * A prefix delete must remove what the earlier requests of its connection have written. They have
 * either ended by the returned time, or have waited so long that their stamps are remembered.
 */
function prefixDeleteStart({ client, receivedAt }: ClientRequest): number {
  return Math.min(client?.workStartedAt ?? receivedAt, receivedAt + CONCURRENT_MS);
}
