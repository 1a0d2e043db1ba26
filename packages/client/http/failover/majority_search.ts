// A node that is cut off from its peers answers fastest, with *degraded* answers, and would keep
// its clients. After such an answer, a request therefore goes on to the other nodes, in search of a
// *whole* answer. This file decides which of them are still worth asking, or waiting for.
//
// At first, that is any node. After a second, it is only those that have passed a health check, so
// that a slow majority still wins, and a silent node delays the call only once. The check does not
// ask for a majority, because a node that lacks one for most keys can have one for this request.
//
// The nodes behind a single URL cannot be checked in advance. There, the channels that have a send
// are checked, and the search goes on for as long as any of them passes.
import { clearTimeout, performance, setImmediate, setTimeout } from "@dnd/async";
import type { Endpoint } from "./endpoint.ts";
import type { NodeSelector } from "./node_selector.ts";

/** How long a node has to answer its send or its health check. */
const PATIENCE_MS = 1_000;

/** A check gets this long even if the sends began well before the search began. */
const MIN_CHECK_MS = 250;

interface SearchOptions {
  /** When the latest send began, by the monotonic clock. */
  sentAt: number;
  /** The time that the request has left. */
  remainingMs: number;
  /** Returns the endpoints that have an unanswered send. */
  pending: () => readonly Endpoint[];
  /** Called when only the nodes that have passed a check remain candidates. */
  onNarrowed: () => void;
}

/** The search of one request for a node that has a majority. */
export class MajoritySearch {
  /** The node whose degraded answer has started the search. */
  readonly origin: Endpoint;
  /** The nodes that have responded to the request. */
  readonly nodeIds: ReadonlySet<string>;
  readonly #nodes: NodeSelector;
  readonly #servingUrls = new Set<string>();
  #isNarrowed = false;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(origin: Endpoint, nodes: NodeSelector, nodeIds: ReadonlySet<string>) {
    this.origin = origin;
    this.nodeIds = nodeIds;
    this.#nodes = nodes;
  }

  /** Starts the health checks, and the time in which they must pass. */
  limit(options: SearchOptions): void {
    const { sentAt, remainingMs, onNarrowed } = options;
    const narrow = () => {
      this.#isNarrowed = true;
      onNarrowed();
    };
    if (this.#nodes.hasOneUrl) {
      return this.#checkChannels(options, Math.min(PATIENCE_MS, remainingMs / 2), narrow);
    }

    for (const endpoint of this.#nodes.othersThan(this.origin)) {
      void this.#isServing(endpoint).then((is) => is && this.#servingUrls.add(endpoint.url));
    }
    const patienceMs = Math.max(sentAt + PATIENCE_MS - performance.now(), MIN_CHECK_MS);
    this.#after(Math.min(patienceMs, remainingMs / 2), narrow);
  }

  isCandidate(endpoint: Endpoint): boolean {
    const { url } = endpoint;
    const mayAnswer = !this.#isNarrowed && !this.#nodes.isLostInOutage(url);
    return endpoint !== this.origin && (mayAnswer || this.#servingUrls.has(url));
  }

  /** Checks the pending channels halfway through each wait, until none of them has passed. */
  #checkChannels(options: SearchOptions, waitMs: number, onSilence: () => void): void {
    this.#after(waitMs / 2, () => {
      let hasPassed = false;
      for (const endpoint of options.pending()) {
        void this.#isServing(endpoint).then((is) => (hasPassed ||= is));
      }
      this.#after(waitMs / 2, () =>
        hasPassed ? this.#checkChannels(options, PATIENCE_MS, onSilence) : onSilence(),
      );
    });
  }

  /** Whether a node is ready, with or without a majority. */
  async #isServing(endpoint: Endpoint): Promise<boolean> {
    return (await this.#nodes.checks.ask(endpoint, "ready")) === "passed";
  }

  #after(delayMs: number, action: () => void): void {
    // Wait for one more poll of the sockets. If this process was blocked, the responses are there.
    const timer = setTimeout(() => setImmediate(() => this.#timer === timer && action()), delayMs);
    this.#timer = timer;
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}
