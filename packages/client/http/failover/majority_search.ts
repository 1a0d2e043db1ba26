// A node that is cut off from its peers answers fastest, with *degraded* answers, and would keep
// its clients. After such an answer, a request therefore goes on to the other nodes, in search of a
// *whole* answer. This file decides which of them are still worth asking, or waiting for.
//
// At first, that is any node. After a second, it is only those that have reported a majority in a
// health check, so that a slow majority still wins, and a silent node delays the call only once.
import { clearTimeout, performance, setImmediate, setTimeout } from "@dnd/async";
import type { Endpoint } from "./endpoint.ts";
import type { NodeSelector } from "./node_selector.ts";

/** How long a node has to answer its copy or its health check. */
const PATIENCE_MS = 1_000;

/** A check gets this long even if the copies were sent well before the search began. */
const MIN_CHECK_MS = 250;

interface SearchOptions {
  /** When the latest copy was sent, by the monotonic clock. */
  sentAt: number;
  /** The time that the request has left. */
  remainingMs: number;
  /** Called when only the nodes with a majority remain candidates. */
  onNarrowed: () => void;
}

/** The search of one request for a node that has a majority. */
export class MajoritySearch {
  /** The node whose degraded answer has started the search. */
  readonly origin: Endpoint;
  readonly #nodes: NodeSelector;
  readonly #urlsWithMajority = new Set<string>();
  #isNarrowed = false;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(origin: Endpoint, nodes: NodeSelector) {
    this.origin = origin;
    this.#nodes = nodes;
  }

  /** Starts the health checks, and the time in which they must pass. */
  limit({ sentAt, remainingMs, onNarrowed }: SearchOptions): void {
    this.#nodes.checkOthers(this.origin, (url) => this.#urlsWithMajority.add(url));

    const narrow = () => {
      this.#isNarrowed = true;
      onNarrowed();
    };
    const patienceMs = Math.max(sentAt + PATIENCE_MS - performance.now(), MIN_CHECK_MS);
    // Wait for one more poll of the sockets. If this process was blocked, the responses are there.
    this.#timer = setTimeout(() => setImmediate(narrow), Math.min(patienceMs, remainingMs / 2));
  }

  readonly isCandidate = (endpoint: Endpoint): boolean => {
    const { url } = endpoint;
    const mayAnswer = !this.#isNarrowed && !this.#nodes.isLostInOutage(url);
    return endpoint !== this.origin && (mayAnswer || this.#urlsWithMajority.has(url));
  };

  stop(): void {
    clearTimeout(this.#timer);
  }
}
