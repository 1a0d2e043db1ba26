import { performance } from "@dnd/async";

/** More than this may take a slow link longer to upload than a hedge waits. */
const MAX_PROMPT_BYTES = 64 * 1024;

/** One sending of a request, until it is answered. */
export interface Transfer {
  uploadBytes: number;
  /** Whether the response has begun. */
  hasResponse: boolean;
  /** Called when the client has found the endpoint silent. */
  onSilence(): void;
}

/** Shared by all endpoints of a URL, which may well be a single node. */
interface UrlState {
  turns: Map<string, number>;
  channelCount: number;
}

/** A way to a node. Behind a load balancer, several have the same URL. */
export class Endpoint {
  readonly url: string;
  /** Tells a load balancer which requests belong together. */
  readonly channel: number;
  /** Whether it must avoid the open connections, which may lead to a node that has failed. */
  needsNewConnection: boolean;
  readonly transfers: Set<Transfer> = new Set();
  readonly #shared: UrlState;

  constructor(url: string, shared: UrlState = { turns: new Map(), channelCount: 0 }) {
    this.url = url;
    this.channel = shared.channelCount++;
    this.needsNewConnection = this.channel > 0;
    this.#shared = shared;
  }

  /** Returns another way through the same URL. */
  createSibling(): Endpoint {
    return new Endpoint(this.url, this.#shared);
  }

  /** Whether its requests may be waiting for the link, which a hedge would only slow down. */
  get isTransferring(): boolean {
    let uploadBytes = 0;
    for (const transfer of this.transfers) {
      uploadBytes += transfer.hasResponse ? Infinity : transfer.uploadBytes;
    }
    return uploadBytes > MAX_PROMPT_BYTES;
  }

  /** Returns 0 once in each interval, and otherwise the time until it will. */
  takeTurn(purpose: string, intervalMs: number): number {
    const now = performance.now();
    const { turns } = this.#shared;
    const waitMs = Math.max((turns.get(purpose) ?? -Infinity) + intervalMs - now, 0);
    if (waitMs === 0) {
      turns.set(purpose, now);
    }
    return waitMs;
  }
}
