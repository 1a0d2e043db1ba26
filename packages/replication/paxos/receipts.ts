// Receipts let a client send one update to several nodes, and have it applied at most once
// (Liskov, Shrira and Wroclawski, "Efficient At-Most-Once Messages Based on Synchronized Clocks",
// 1991). Each request is a *send*, and all sends carry the same idempotency key.
//
// A proposal lists the key's recent idempotency keys, each with its response. Every proposal takes
// that list over from the highest accepted one, even if an unconditional write has overruled its
// entry. Consensus thus decides a change and its receipt together, and a send that finds its
// receipt gets the recorded response instead of being evaluated.
//
// The list is bounded, and disappears with the register, so a missing receipt proves nothing by
// itself. An idempotency key therefore contains a time. A send without a receipt is refused unless
// it is younger than every receipt that may have been forgotten, which a *watermark* records. A
// wrong clock thus causes refusals, and never a duplicate.
//
// A busy key forgets a receipt sooner than a client gives up on a hung node. A forgotten receipt
// therefore leaves a *trace*, which is a part of its idempotency key. That is too little to answer
// a repeat, but its absence shows that no send was evaluated, so the watermark need not refuse it.
//
// Every round stores the list again, so a client should acknowledge the responses that it has, as
// in RIFL (Lee et al., SOSP 2015). It does that by using each *lane* for one update at a time: a
// receipt replaces the earlier ones of its lane, and refuses their late sends in their place. Once
// it is forgotten, its trace and the watermarks do that, because its time is later than theirs.
// The long list that other clients leave is compressed.
//
// A client may mark one send as its *first*. That send cannot have left a receipt itself, so only
// the forgotten receipts of unmarked sends count against it. A busy key, which forgets receipts
// within milliseconds, then refuses nothing as long as no call has to be repeated.
import { constants, deflateRawSync, inflateRawSync } from "node:zlib";
import { DEFAULT_TIMEOUT_MS, LANE_MARK, MAX_TAG_AGE_MS, MAX_TAG_LEAD_MS } from "@dnd/api";
import { decode, encodeUnchecked, type Messages } from "@dnd/protocol";

/** How many receipts a round takes over, if they are under two minutes old. It adds its own. */
export const MAX_RECEIPTS = 1_000;

/** The limit on the size of those receipts. It is reached first only by large responses. */
export const MAX_RECEIPT_BYTES: number = 256 * 1024;

/** A shorter list is not worth compressing. */
const MIN_COMPRESSED_COUNT = 64;

/** Far more than any round encodes. It keeps a damaged list from exhausting the memory. */
const MAX_INFLATED_BYTES = 64 * 1024 * 1024;

/** How many traces a key keeps for each receipt, and for how long. */
const TRACES_PER_RECEIPT = 10;
const MAX_TRACE_AGE_MS = DEFAULT_TIMEOUT_MS;
const TRACE_BYTES = 10;

/** A UUIDv7 starts with its time in milliseconds. */
const TIME_BYTES = 6;
const LANE_MARK_BYTES = Buffer.from(LANE_MARK, "hex");

type Receipt = Messages["Receipt"];

/** One send of an update. */
export interface Send {
  /** The 16 bytes of the UUID. */
  idempotencyKey: Uint8Array;
  isFirst: boolean;
}

export type ReceiptLookup =
  | { kind: "new" }
  | { kind: "repeat"; response: Uint8Array }
  /** The time of the idempotency key is too far from the ballot's. */
  | { kind: "out-of-window" }
  /** The client has gone on to a later update in the same lane. */
  | { kind: "acknowledged" }
  /** Another send may have left a receipt that is no longer listed. */
  | { kind: "forgotten" };

/** The receipts of a key during one round. Times are in milliseconds since the Unix epoch. */
export class Receipts {
  readonly #ballotTime: number;
  /** The receipts are sorted by their time. */
  readonly #state: Messages["Receipts"];
  /** The receipts that this round has added. */
  readonly #added = new Set<Receipt>();

  /** @param encoded the field `receipts` of the highest accepted proposal, if any */
  constructor(encoded: Uint8Array | undefined, ballotTime: number) {
    this.#ballotTime = ballotTime;
    this.#state = decodeReceipts(encoded, ballotTime);
  }

  lookUp({ idempotencyKey, isFirst }: Send): ReceiptLookup {
    const { receipts, watermark, unmarkedWatermark } = this.#state;
    const time = timeOf(idempotencyKey);

    // Check the time before the list. The receipts of an older send may have expired with their
    // register, and a replica that was down can then bring back one that was never decided.
    const leadMs = time - this.#ballotTime;
    if (!isWithinWindow(leadMs)) {
      return { kind: "out-of-window" };
    }

    // The earliest match is the key's own receipt, if it has one.
    const match = receipts
      .slice(
        this.#countBefore(time),
        hasLane(idempotencyKey) ? undefined : this.#countBefore(time + 1),
      )
      .find((receipt) => haveSameEnd(receipt.idempotencyKey, idempotencyKey));
    if (match !== undefined) {
      return timeOf(match.idempotencyKey) === time
        ? { kind: "repeat", response: match.response }
        : { kind: "acknowledged" };
    }

    const isRecent = time > (isFirst ? unmarkedWatermark : watermark);
    return isRecent || this.#hasLeftNoTrace(idempotencyKey)
      ? { kind: "new" }
      : { kind: "forgotten" };
  }

  /** Adds the receipt of a send that {@linkcode lookUp} has found new. */
  add({ idempotencyKey, isFirst }: Send, response: Uint8Array): void {
    const state = this.#state;
    if (hasLane(idempotencyKey)) {
      // The receipt of a first send cannot replace an unmarked one. When it is forgotten, it does
      // not raise the watermark that refuses the late first send of that update.
      state.receipts = state.receipts.filter(
        (earlier) =>
          !haveSameEnd(earlier.idempotencyKey, idempotencyKey) || (isFirst && !earlier.isFirst),
      );
    }

    const receipt = { idempotencyKey, isFirst, response };
    state.receipts.splice(this.#countBefore(timeOf(idempotencyKey) + 1), 0, receipt);
    this.#added.add(receipt);
  }

  /** Forgets the oldest receipts, and encodes the rest for a proposal. Undefined if it is empty. */
  encode(maxCount: number = MAX_RECEIPTS): Uint8Array | undefined {
    const state = this.#state;
    const { receipts } = state;
    // Do not count the receipts of this round. A large one would otherwise outdate the sends that
    // began at the same moment, and have only just missed it.
    const inherited = receipts.filter((receipt) => !this.#added.has(receipt));
    const forgottenCount = Math.max(
      inherited.length - Math.min(maxCount, countThatFit(inherited)),
      this.#countBefore(this.#ballotTime - MAX_TAG_AGE_MS),
    );

    const forgotten = receipts.splice(0, forgottenCount);
    this.#addTraces(forgotten, maxCount * TRACES_PER_RECEIPT);
    for (const { idempotencyKey, isFirst } of forgotten) {
      const time = timeOf(idempotencyKey);
      state.watermark = Math.max(state.watermark, time);
      if (!isFirst) {
        state.unmarkedWatermark = Math.max(state.unmarkedWatermark, time);
      }
    }
    const isEmpty = receipts.length === 0 && state.watermark === 0;
    return isEmpty ? undefined : encodeReceipts(state);
  }

  /** Whether the traces cover the time of an idempotency key, and none of them stands for it. */
  #hasLeftNoTrace(idempotencyKey: Uint8Array): boolean {
    const { traces, watermark, traceWatermark = watermark } = this.#state;
    return timeOf(idempotencyKey) > traceWatermark && !isTraced(idempotencyKey, traces);
  }

  /** Appends traces, and drops the oldest. The watermark must not cover these receipts yet. */
  #addTraces(forgotten: readonly Receipt[], maxCount: number): void {
    const state = this.#state;
    const added = forgotten.map(({ idempotencyKey }) => traceOf(idempotencyKey));
    let traces = Buffer.concat([state.traces, ...added]);
    let traceWatermark = state.traceWatermark ?? state.watermark;

    const keptSince = this.#ballotTime - MAX_TRACE_AGE_MS;
    while (
      traces.length > maxCount * TRACE_BYTES ||
      (traces.length > 0 && timeOf(traces) < keptSince)
    ) {
      traceWatermark = Math.max(traceWatermark, timeOf(traces));
      traces = traces.subarray(TRACE_BYTES);
    }
    state.traces = traces;
    state.traceWatermark = traces.length > 0 ? traceWatermark : undefined;
  }

  /** Counts the receipts from before a time, by binary search. */
  #countBefore(time: number): number {
    const { receipts } = this.#state;
    let [low, high] = [0, receipts.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (timeOf((receipts[middle] as Receipt).idempotencyKey) < time) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }
}

/**
 * Whether a client's time is acceptable. The limit on its age is what lets registers expire and
 * tombstones be purged, since both last far longer.
 *
 * @param leadMs how far it is ahead of the cluster's time
 */
export function isWithinWindow(leadMs: number): boolean {
  return leadMs >= -MAX_TAG_AGE_MS && leadMs <= MAX_TAG_LEAD_MS;
}

/** Returns the time in a UUIDv7, in milliseconds since the Unix epoch. */
export function timeOf(idempotencyKey: Uint8Array): number {
  let time = 0;
  for (let position = 0; position < TIME_BYTES; position++) {
    time = time * 256 + (idempotencyKey[position] ?? 0);
  }
  return time;
}

/** Keeps the time and the end. If two keys share those, one may be refused, but never repeated. */
function traceOf(idempotencyKey: Uint8Array): Buffer {
  const end = idempotencyKey.subarray(TIME_BYTES - TRACE_BYTES);
  return Buffer.concat([idempotencyKey.subarray(0, TIME_BYTES), end], TRACE_BYTES);
}

/** Whether the traces include that of an idempotency key, or of a later one in its lane. */
function isTraced(idempotencyKey: Uint8Array, traces: Uint8Array): boolean {
  const time = timeOf(idempotencyKey);
  const end = traceOf(idempotencyKey).subarray(TIME_BYTES);
  const haystack = Buffer.from(traces.buffer, traces.byteOffset, traces.length);

  for (let at = haystack.indexOf(end, TIME_BYTES); at >= 0; at = haystack.indexOf(end, at + 1)) {
    const tracedTime = timeOf(haystack.subarray(at - TIME_BYTES));
    const standsForKey = hasLane(idempotencyKey) ? tracedTime >= time : tracedTime === time;
    if (at % TRACE_BYTES === TIME_BYTES && standsForKey) {
      return true;
    }
  }
  return false;
}

function hasLane(idempotencyKey: Uint8Array): boolean {
  return LANE_MARK_BYTES.every((byte, at) => byte === idempotencyKey[TIME_BYTES + at]);
}

/** Whether two idempotency keys differ at most in their time, as those of one lane do. */
function haveSameEnd(a: Uint8Array, b: Uint8Array): boolean {
  // Each new receipt is compared with the whole list, where a callback would be too slow.
  let at = a.length - 1;
  while (at >= TIME_BYTES && a[at] === b[at]) {
    at--;
  }
  return at < TIME_BYTES;
}

/** Counts the latest receipts that together stay within {@linkcode MAX_RECEIPT_BYTES}. */
function countThatFit(receipts: readonly Receipt[]): number {
  let bytes = 0;
  const lastTooMany = receipts.findLastIndex(({ idempotencyKey, response }) => {
    bytes += idempotencyKey.length + response.length;
    return bytes > MAX_RECEIPT_BYTES;
  });
  return receipts.length - 1 - lastTooMany;
}

function encodeReceipts(state: Messages["Receipts"]): Uint8Array {
  const { receipts } = state;
  if (receipts.length < MIN_COMPRESSED_COUNT) {
    return encodeUnchecked("Receipts", state);
  }

  const list = encodeUnchecked("Receipts", { receipts });
  const compressedReceipts = deflateRawSync(list, { level: constants.Z_BEST_SPEED });
  return encodeUnchecked("Receipts", { ...state, receipts: [], compressedReceipts });
}

function decodeReceipts(encoded: Uint8Array | undefined, ballotTime: number): Messages["Receipts"] {
  if (encoded === undefined) {
    return { receipts: [], watermark: 0, unmarkedWatermark: 0, traces: Buffer.alloc(0) };
  }
  try {
    const { compressedReceipts, ...state } = decode("Receipts", encoded);
    if (compressedReceipts === undefined) {
      return state;
    }
    const list = inflateRawSync(compressedReceipts, { maxOutputLength: MAX_INFLATED_BYTES });
    return { ...state, receipts: decode("Receipts", list).receipts };
  } catch {
    // Treat a malformed list as forgotten. An error would block every later update of the key.
    const watermark = Math.ceil(ballotTime + MAX_TAG_LEAD_MS);
    return { receipts: [], watermark, unmarkedWatermark: watermark, traces: Buffer.alloc(0) };
  }
}
