// The links that attach the nodes to the network, as a user of TCP experiences them.
//
// Simulating packets would take a timer for each. This is a fluid model instead: a transfer moves
// at a constant rate until another one starts or ends, and a single timer serves them all.
import { chance, pick } from "../prng.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";

/** Bandwidths, in bits per second. */
export const KBIT = 1_000;
export const MBIT = 1_000_000;

/** The narrowest link on which dnd promises progress. On a worse one, it promises only safety. */
export const MIN_SUPPORTED_BANDWIDTH: number = 5 * MBIT;

const PACKET_BYTES = 1_450;
/** The headers of IP, TCP and the WebSocket, which even an empty message has. */
const HEADER_BYTES = 60;
const MIN_RETRANSMISSION_TIMEOUT_MS = 200;
const PROGRESS_INTERVAL_MS = 100;

/** The properties of a node's link. By default, a link is perfect. */
export interface LinkShape {
  /** The delay in each direction, which is half of what the link adds to a round trip. */
  delayMs?: number;
  /** The bits per second in each direction. Concurrent transfers get equal shares. */
  bandwidth?: number;
  /** The bandwidth away from the node, if it differs. */
  uploadBandwidth?: number;
  /** The share of packets that are lost, below 1. TCP sends them again, which takes time. */
  packetLossRate?: number;
  /** A larger message never arrives, in either direction, as with a wrong MTU. */
  maxMessageBytes?: number;
}

/** A request or a response. */
export interface Message {
  from: string;
  to: string;
  bytes: number;
  signal: AbortSignal;
  /** Whether bytes can move now. If not, the transfer waits, and uses no bandwidth. */
  canMove: () => boolean;
  onProgress: (() => void) | undefined;
}

interface Transfer {
  message: Message;
  remainingBytes: number;
  unreportedBytes: number;
  reportedAt: number;
  bytesPerMs: number;
  end: () => void;
}

interface Link {
  shape: LinkShape | undefined;
  sentBytes: number;
  receivedBytes: number;
}

export class Links {
  readonly #links = new Map<string, Link>();
  readonly #transfers = new Set<Transfer>();
  #advancedAt = 0;
  #timer: NodeJS.Timeout | undefined;

  /** Replaces the properties of a node's link. The transfers in flight change their rates. */
  shape({ id }: { id: string }, shape: LinkShape): void {
    this.#linkOf(id).shape = shape;
    this.#advance();
  }

  /** Makes all links perfect. */
  heal(): void {
    this.#links.forEach((link) => (link.shape = undefined));
    this.#advance();
  }

  /** Returns the bytes that a node's link has carried, including those of aborted transfers. */
  traffic({ id }: { id: string }): { sentBytes: number; receivedBytes: number } {
    const { sentBytes, receivedBytes } = this.#linkOf(id);
    return { sentBytes, receivedBytes };
  }

  /**
   * Carries a message over the links of its sender and its receiver.
   *
   * @returns whether it has arrived. Perfect links return at once, without a promise.
   */
  carry(message: Message): true | Promise<boolean> {
    if (this.#linkOf(message.from).shape ?? this.#linkOf(message.to).shape) {
      return this.#carrySlowly(message);
    }
    if (message.canMove()) {
      this.#count(message, HEADER_BYTES + message.bytes);
    }
    return true;
  }

  async #carrySlowly(message: Message): Promise<boolean> {
    const { delayMs, packetLossRate, maxMessageBytes } = this.#pathOf(message);
    if (message.bytes > maxMessageBytes || !(await this.#transfer(message))) {
      return false;
    }

    // No later packet reveals the loss of the last one, so it waits for TCP's exponential backoff.
    let waitMs = delayMs;
    for (let attempt = 0; packetLossRate > 0 && chance(packetLossRate); attempt++) {
      waitMs += (MIN_RETRANSMISSION_TIMEOUT_MS + 2 * delayMs) * 2 ** attempt;
    }
    if (waitMs > 0) {
      await sleep(waitMs);
    }
    return true;
  }

  /** Resolves to whether all bytes have moved before the call was aborted. */
  async #transfer(message: Message): Promise<boolean> {
    const { signal, bytes } = message;
    const advance = () => this.#advance();

    signal.addEventListener("abort", advance);
    await new Promise<void>((end) => {
      const remainingBytes = HEADER_BYTES + bytes;
      this.#transfers.add({
        message,
        remainingBytes,
        unreportedBytes: 0,
        reportedAt: Date.now(),
        bytesPerMs: 0,
        end,
      });
      advance();
    });
    signal.removeEventListener("abort", advance);
    return !signal.aborted;
  }

  /** Moves the bytes that are due, and shares out the bandwidth again. */
  #advance(): void {
    const elapsedMs = Date.now() - this.#advancedAt;
    this.#advancedAt = Date.now();
    for (const transfer of this.#transfers) {
      this.#move(transfer, Math.min(transfer.remainingBytes, transfer.bytesPerMs * elapsedMs));
      transfer.bytesPerMs = 0;
    }

    const moving = [...this.#transfers].filter(({ message }) => message.canMove());
    let nextMs = PROGRESS_INTERVAL_MS;
    for (const transfer of moving) {
      const bytesPerMs = this.#rateOf(transfer.message, moving);
      if (bytesPerMs === Infinity) {
        this.#move(transfer, transfer.remainingBytes);
      } else {
        transfer.bytesPerMs = bytesPerMs;
        nextMs = Math.min(nextMs, Math.ceil(transfer.remainingBytes / bytesPerMs));
      }
    }

    clearTimeout(this.#timer);
    this.#timer = this.#transfers.size > 0 ? setTimeout(() => this.#advance(), nextMs) : undefined;
  }

  #move(transfer: Transfer, bytes: number): void {
    const { message } = transfer;
    this.#count(message, bytes);
    transfer.remainingBytes -= bytes;
    transfer.unreportedBytes += bytes;

    if (transfer.remainingBytes === 0 || message.signal.aborted) {
      this.#transfers.delete(transfer);
      transfer.end();
    } else if (
      transfer.unreportedBytes >= PACKET_BYTES &&
      Date.now() - transfer.reportedAt >= PROGRESS_INTERVAL_MS
    ) {
      transfer.reportedAt = Date.now();
      transfer.unreportedBytes = 0;
      message.onProgress?.();
    }
  }

  /** Returns the bytes per millisecond that a message gets beside the other transfers. */
  #rateOf(message: Message, moving: readonly Transfer[]): number {
    const { upload, download, delayMs, packetLossRate } = this.#pathOf(message);
    const uploads = moving.filter((other) => other.message.from === message.from).length;
    const downloads = moving.filter((other) => other.message.to === message.to).length;
    const share = Math.min(upload / uploads, download / downloads) / 8 / SECOND_MS;
    return Math.min(share, maxBytesPerMs({ delayMs, packetLossRate }));
  }

  /** Combines the two links that a message crosses. */
  #pathOf({ from, to }: Message) {
    const first = this.#linkOf(from).shape ?? {};
    const second = this.#linkOf(to).shape ?? {};
    return {
      upload: first.uploadBandwidth ?? first.bandwidth ?? Infinity,
      download: second.bandwidth ?? Infinity,
      delayMs: (first.delayMs ?? 0) + (second.delayMs ?? 0),
      packetLossRate: 1 - (1 - (first.packetLossRate ?? 0)) * (1 - (second.packetLossRate ?? 0)),
      maxMessageBytes: Math.min(
        first.maxMessageBytes ?? Infinity,
        second.maxMessageBytes ?? Infinity,
      ),
    };
  }

  #count({ from, to }: Message, bytes: number): void {
    this.#linkOf(from).sentBytes += bytes;
    this.#linkOf(to).receivedBytes += bytes;
  }

  #linkOf(id: string): Link {
    let link = this.#links.get(id);
    if (link === undefined) {
      link = { shape: undefined, sentBytes: 0, receivedBytes: 0 };
      this.#links.set(id, link);
    }
    return link;
  }
}

/** Returns a link that is narrow, and perhaps distant or lossy, but carries every message. */
export function randomLinkShape(): LinkShape {
  const bandwidth = pick([256 * KBIT, MBIT, 5 * MBIT]);
  return {
    bandwidth,
    uploadBandwidth: pick([bandwidth, bandwidth, 256 * KBIT]),
    delayMs: pick([0, 30, 150]),
    packetLossRate: pick([0, 0, 0.02]),
  };
}

/** Returns a link on which dnd promises progress: with up to 60 ms a round trip, and 0.5% loss. */
export function randomSupportedShape(): LinkShape {
  const bandwidth = pick([MIN_SUPPORTED_BANDWIDTH, MIN_SUPPORTED_BANDWIDTH, 10 * MBIT]);
  return {
    bandwidth,
    uploadBandwidth: pick([bandwidth, bandwidth, MIN_SUPPORTED_BANDWIDTH]),
    delayMs: pick([0, 10, 30]),
    packetLossRate: pick([0, 0, 0.005]),
  };
}

/** Returns the rate of a single transfer in the slower direction of a link. */
export function bytesPerSecondOf(shape: LinkShape): number {
  const { bandwidth = Infinity, uploadBandwidth = bandwidth } = shape;
  return Math.min(bandwidth / 8, uploadBandwidth / 8, maxBytesPerMs(shape) * SECOND_MS);
}

/** See Mathis et al., "The Macroscopic Behavior of the TCP Congestion Avoidance Algorithm". */
function maxBytesPerMs({ delayMs = 0, packetLossRate = 0 }: LinkShape): number {
  const windowBytes = PACKET_BYTES * Math.sqrt(1.5 / packetLossRate);
  return windowBytes / Math.max(1, 2 * delayMs);
}
