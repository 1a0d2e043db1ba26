// The time of day, for a node that cannot trust its own clock.
//
// Versions, expiry and the purging of tombstones all depend on the wall clock, which an operator,
// a hypervisor or a faulty time server can set to anything. Two rules contain the damage:
//
// - The time is the *median* of the members' clocks. While only a minority of them is wrong, the
//   median lies between two that are right.
// - Nothing irreversible happens until the time is *confirmed*, which means that a majority has
//   agreed with it since this process started, and since its wall clock last stepped.
//
// A peer's time is known only to within a round trip, so a sample is an interval, as in NTP (RFC
// 5905, section 4). The peer votes for the point of it that is nearest to the local clock. A good
// clock is therefore left alone, and a bad one is corrected as closely as the network allows.
//
// A peer's time is kept as an offset from the monotonic clock. A step of the local wall clock
// therefore changes only one vote, and is outvoted from the very first reading.
import { performance } from "@dnd/async";
import { IsolatingEmitter } from "./isolating_emitter.ts";

/** A smaller clock difference is corrected, but is not reported as a step or as skew. */
export const RESOLUTION_MS = 1_000;

/** Clocks agree if they are this close. It is generous, so that mere drift stops nothing. */
export const AGREEMENT_MS = 60_000;

/** Without a majority, a node confirms its own time after this long, unless a peer disagrees. */
const SELF_CONFIRMATION_MS = 3_600_000;

/** A change of the wall clock's offset up to this size is rounding, and starts no new vote. */
const JITTER_MS = 2;

/** How fast two working clocks may drift apart, which makes a sample less certain as it ages. */
const MAX_DRIFT_RATE = 100e-6;

/** Options of {@linkcode Clock}. */
export interface ClockOptions {
  /** The local clock, in milliseconds since the Unix epoch. Default: `Date.now`. */
  wallClock?: () => number;
  /** Takes `wallClock` as right and confirmed, whatever it does. For tests. Default: false. */
  isTrusted?: boolean;
}

/** The events of a {@linkcode Clock}. */
export interface ClockEvents {
  /** The wall clock has jumped against the monotonic clock. A negative step is backwards. */
  step: [stepMs: number];
}

/** The times of a {@linkcode Clock} at one moment, for work that must not see time pass. */
export interface ClockReading {
  earliest: number;
  latest: number;
  confirmed: number;
  lastConfirmedAt: number;
}

/** The bounds of a peer's wall clock minus the local monotonic clock. */
interface Interval {
  minOffsetMs: number;
  maxOffsetMs: number;
}

interface Sample extends Interval {
  /** The monotonic time at which the peer was asked. */
  takenAt: number;
}

/** The outcome of a vote. Corrections are relative to the local wall clock. */
interface Verdict {
  decidedAt: number;
  correctionMs: number;
  earliestCorrectionMs: number;
  latestCorrectionMs: number;
  isConfirmed: boolean;
  /** Whether a peer has recently reported a different time. */
  isDisputed: boolean;
  /** How many clocks agree, including the local one if it does. */
  supporterCount: number;
}

/**
 * Combines the local wall clock with those of the peers. Times are in milliseconds since the Unix
 * epoch. The clock is unconfirmed until {@linkcode Clock.setPeers} has been called, which a
 * `Replicator` does for the clock of its map.
 *
 * @example A clock that is an hour ahead of both its peers
 * ```ts
 * import { Clock } from "@dnd/store/replica";
 *
 * const clock = new Clock({ wallClock: () => Date.now() + 3_600_000 });
 * clock.setPeers(["b", "c"]);
 * for (const peerId of ["b", "c"]) {
 *   clock.addSample(peerId, { timeMs: Date.now(), sentAt: performance.now() });
 * }
 * console.log(Math.round(clock.skewMs / 60_000)); // 60
 * ```
 */
export class Clock extends IsolatingEmitter<ClockEvents> {
  /**
   * Reads the uncorrected local clock. This is the time that peers receive: a corrected time would
   * echo their own votes back to them.
   */
  readonly wallClock: () => number;
  readonly #isTrusted: boolean;
  readonly #samples = new Map<string, Sample>();
  #peerIds: ReadonlySet<string> | undefined;
  /** The wall clock minus the monotonic clock, at the last reading. */
  #wallOffsetMs: number;
  /** The monotonic time of the last step or, if there was none, of the start. */
  #steppedAt = performance.now();
  #hasStepped = false;
  /** The last confirmed time minus the monotonic clock. */
  #confirmedOffsetMs: number | undefined;
  #lastConfirmedAt = 0;
  #settledAt: number | undefined;
  #verdict: Verdict;

  constructor({ wallClock = () => Date.now(), isTrusted = false }: ClockOptions = {}) {
    super();
    this.wallClock = wallClock;
    this.#isTrusted = isTrusted;
    this.#wallOffsetMs = wallClock() - performance.now();
    this.#settledAt = isTrusted ? wallClock() : undefined;
    this.#verdict = {
      decidedAt: performance.now(),
      correctionMs: 0,
      earliestCorrectionMs: 0,
      latestCorrectionMs: 0,
      isConfirmed: isTrusted,
      isDisputed: false,
      supporterCount: 1,
    };
  }

  get isConfirmed(): boolean {
    this.#read();
    return this.#verdict.isConfirmed;
  }

  /** Whether the time is shared by two clocks, and either confirmed or disputed by none. */
  get isCorroborated(): boolean {
    return this.isConfirmed
      ? !this.isUnsupported
      : this.#verdict.supporterCount >= 2 && !this.#verdict.isDisputed;
  }

  /** Whether the time is unconfirmed because of a step or a peer, and not merely after a start. */
  get isInDoubt(): boolean {
    return !this.isConfirmed && (this.#hasStepped || this.#verdict.isDisputed);
  }

  /** Whether the time is unconfirmed, and no peer's clock is known to compare it with. */
  get isAlone(): boolean {
    return !this.isConfirmed && this.#samples.size === 0;
  }

  /** Whether this node has peers, but none shares its time. It may have confirmed that alone. */
  get isUnsupported(): boolean {
    this.#read();
    return !this.#isTrusted && this.#peerIds?.size !== 0 && this.#verdict.supporterCount < 2;
  }

  /** Whether there are no other members, so that nothing can ever check the local clock. */
  get isStandalone(): boolean {
    return !this.#isTrusted && this.#peerIds?.size === 0;
  }

  /** How far the local clock is ahead of the members' median, or 0 if that is within a second. */
  get skewMs(): number {
    this.#read();
    const { correctionMs } = this.#verdict;
    return Math.abs(correctionMs) > RESOLUTION_MS ? -correctionMs : 0;
  }

  /** The last moment with a confirmed time: now if it still is confirmed, 0 if it never was. */
  get lastConfirmedAt(): number {
    return this.isConfirmed ? this.earliest() : this.#lastConfirmedAt;
  }

  /** When the confirmed time last jumped, or else when it was first confirmed. */
  get settledAt(): number | undefined {
    return this.#settledAt;
  }

  /** The best estimate of the time. It dates versions and TTLs, and hides expired values. */
  now(): number {
    return this.#read() + this.#verdict.correctionMs;
  }

  /**
   * Like `now`, but with an even number of clocks, returns the earlier of the two medians.
   * Together, `earliest` and `latest` bound the uncertainty, as in Spanner's TrueTime. Unlike
   * `now`, they do not favour the local clock, so members that know the same clocks get the same
   * result.
   */
  earliest(): number {
    return this.#read() + this.#verdict.earliestCorrectionMs;
  }

  /** Like `now`, but with an even number of clocks, returns the later of the two medians. */
  latest(): number {
    return this.#read() + this.#verdict.latestCorrectionMs;
  }

  /** A time that is known to have passed, up to which data may be discarded. 0 if there is none. */
  confirmed(): number {
    return this.#confirmedBy(this.earliest());
  }

  /** Returns all times from one look at the local clock. */
  read(): ClockReading {
    const local = this.#read();
    const { earliestCorrectionMs, latestCorrectionMs, isConfirmed } = this.#verdict;
    const earliest = local + earliestCorrectionMs;
    return {
      earliest,
      latest: local + latestCorrectionMs,
      confirmed: this.#confirmedBy(earliest),
      lastConfirmedAt: isConfirmed ? earliest : this.#lastConfirmedAt,
    };
  }

  #confirmedBy(earliest: number): number {
    if (this.#verdict.isConfirmed) {
      return earliest;
    }

    // A time that was confirmed earlier keeps advancing with the monotonic clock.
    const offsetMs = this.#confirmedOffsetMs;
    return offsetMs === undefined
      ? 0
      : Math.min(earliest, Math.floor(performance.now() + offsetMs));
  }

  /**
   * Sets the other members, including those that are down.
   *
   * @param peerIds empty for a standalone node; undefined if peers are expected but not known yet
   */
  setPeers(peerIds: readonly string[] | undefined): void {
    this.#read();
    this.#peerIds = peerIds && new Set(peerIds);
    this.#vote();
  }

  /**
   * Records a peer's wall clock, which was read at some moment of the round trip that ends now.
   *
   * @param sample its `sentAt` is the value of `performance.now()` when the peer was asked
   */
  addSample(peerId: string, sample: { timeMs: number; sentAt: number }): void {
    const { timeMs, sentAt } = sample;
    this.#read();
    const receivedAt = performance.now();
    const measured = { minOffsetMs: timeMs - receivedAt, maxOffsetMs: timeMs - sentAt };

    // A slow round trip gives a wide interval. Intersect it with the previous one, to keep the
    // precision of faster round trips. If they do not overlap, a clock has changed, and only the
    // new interval counts.
    const previous = this.#samples.get(peerId);
    const narrowed = previous && intersection(measured, intervalAt(previous, receivedAt));
    this.#samples.set(peerId, { ...(narrowed ?? measured), takenAt: sentAt });
    this.#vote();
  }

  /** Reads the wall clock, and brings the verdict up to date. */
  #read(): number {
    // Read the monotonic clock before and after, so that a pause is not mistaken for a step.
    const before = performance.now();
    const wallTime = this.wallClock();
    const after = performance.now();
    if (this.#isTrusted || after - before > RESOLUTION_MS / 2) {
      return wallTime;
    }

    const stepMs = wallTime - after - this.#wallOffsetMs;
    this.#wallOffsetMs += stepMs;

    if (Math.abs(stepMs) > RESOLUTION_MS) {
      this.#steppedAt = after;
      this.#hasStepped = true;
      this.#vote();
      this.emit("step", Math.round(stepMs));
    } else if (Math.abs(stepMs) > JITTER_MS || after - this.#verdict.decidedAt > RESOLUTION_MS) {
      this.#vote();
    }
    return wallTime;
  }

  #vote(): void {
    if (this.#isTrusted) {
      return;
    }

    const decidedAt = performance.now();
    const ownOffsetMs = this.#wallOffsetMs;
    const hasWaitedLongEnough = decidedAt - this.#steppedAt >= SELF_CONFIRMATION_MS;

    // Count the samples from before a step for the median, but not to confirm a time, and drop them
    // after an hour. The step may be a suspended machine, whose wall clock is right but whose
    // monotonic clock stood still. Those samples would then be wrong.
    const isFromBeforeStep = ({ takenAt }: Pick<Sample, "takenAt">) => takenAt < this.#steppedAt;
    for (const [peerId, sample] of this.#samples) {
      const isObsolete = hasWaitedLongEnough && isFromBeforeStep(sample);
      if (isObsolete || this.#peerIds?.has(peerId) !== true) {
        this.#samples.delete(peerId);
      }
    }

    const samples = [...this.#samples].map(([peerId, sample]) => {
      const { minOffsetMs, maxOffsetMs } = intervalAt(sample, decidedAt);
      return {
        peerId,
        takenAt: sample.takenAt,
        offsetMs: clamp(ownOffsetMs, minOffsetMs, maxOffsetMs),
      };
    });

    // An even number of votes has two medians. The local clock is kept if it lies between them.
    const { lower, upper } = medians([ownOffsetMs, ...samples.map(({ offsetMs }) => offsetMs)]);
    const agreedOffsetMs = clamp(ownOffsetMs, lower, upper);
    const agrees = (offsetMs: number) => Math.abs(offsetMs - agreedOffsetMs) <= AGREEMENT_MS;

    const votes = samples.filter((sample) => !isFromBeforeStep(sample));
    const supporters = [ownOffsetMs, ...votes.map(({ offsetMs }) => offsetMs)].filter(agrees);
    const isDisputed = votes.some(
      ({ offsetMs, takenAt }) => !agrees(offsetMs) && decidedAt - takenAt < SELF_CONFIRMATION_MS,
    );
    const hasMajority = this.#isMajority(supporters.length);
    const isConfirmed = hasMajority || (hasWaitedLongEnough && !isDisputed);

    // Drop the samples that the majority has outvoted. That peer may have been corrected or shut
    // down since, and its old sample could later form a majority with another wrong clock.
    for (const { peerId, offsetMs } of samples) {
      if (hasMajority && !agrees(offsetMs)) {
        this.#samples.delete(peerId);
      }
    }

    if (isConfirmed) {
      if (this.#confirmedOffsetMs === undefined || !agrees(this.#confirmedOffsetMs)) {
        this.#settledAt = Math.floor(decidedAt + agreedOffsetMs);
      }
      this.#confirmedOffsetMs = agreedOffsetMs;
    } else if (this.#verdict.isConfirmed) {
      this.#lastConfirmedAt = decidedAt + (this.#confirmedOffsetMs ?? 0);
    }

    this.#verdict = {
      decidedAt,
      correctionMs: Math.trunc(agreedOffsetMs - ownOffsetMs),
      earliestCorrectionMs: Math.trunc(lower - ownOffsetMs),
      latestCorrectionMs: Math.trunc(upper - ownOffsetMs),
      isConfirmed,
      isDisputed,
      supporterCount: supporters.length,
    };
  }

  /**
   * Whether this many clocks are a majority of the members. A standalone node is a majority by
   * itself, unless its wall clock has stepped away from the last confirmed time.
   */
  #isMajority(count: number): boolean {
    if (this.#peerIds === undefined) {
      return false;
    }
    if (this.#peerIds.size > 0) {
      return count > (this.#peerIds.size + 1) / 2;
    }

    const netStepMs = this.#wallOffsetMs - (this.#confirmedOffsetMs ?? Infinity);
    return !this.#hasStepped || Math.abs(netStepMs) <= RESOLUTION_MS;
  }
}

function medians(values: number[]): { lower: number; upper: number } {
  const sorted = values.sort((a, b) => a - b);
  const middle = (sorted.length - 1) / 2;
  return { lower: sorted[Math.floor(middle)] ?? 0, upper: sorted[Math.ceil(middle)] ?? 0 };
}

/** Returns a sample's interval, widened by the possible drift up to a later monotonic time. */
function intervalAt({ minOffsetMs, maxOffsetMs, takenAt }: Sample, time: number): Interval {
  const driftMs = Math.floor((time - takenAt) * MAX_DRIFT_RATE);
  return { minOffsetMs: minOffsetMs - driftMs, maxOffsetMs: maxOffsetMs + driftMs };
}

function intersection(a: Interval, b: Interval): Interval | undefined {
  const minOffsetMs = Math.max(a.minOffsetMs, b.minOffsetMs);
  const maxOffsetMs = Math.min(a.maxOffsetMs, b.maxOffsetMs);
  return minOffsetMs <= maxOffsetMs ? { minOffsetMs, maxOffsetMs } : undefined;
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(Math.max(value, min), max);
}
