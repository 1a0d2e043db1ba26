// One connection of a watch. It fails over like a call: when the node's pulses stop, the node is
// probed, and the stream ends as soon as the client leaves that node.
import { DndError, splitLines, WATCH_HEARTBEAT_INTERVAL_MS } from "@dnd/api";
import { clearTimeout, setImmediate, setTimeout } from "@dnd/async";
import type { Endpoint, Transfer } from "../failover/endpoint.ts";
import type { Question } from "../failover/health_checks.ts";
import type { ApiRequest } from "../request.ts";
import { parseEventStream, type ServerSentEvent } from "./sse.ts";
import { type OpenStream, openStream, readStream, toText } from "../stream.ts";
import type { Transport } from "../transport.ts";

/** Without pulses, a connection is presumed dead once it has missed two heartbeats. */
export const IDLE_TIMEOUT_MS: number = 2 * WATCH_HEARTBEAT_INTERVAL_MS + 5_000;

/** After this many intervals without a pulse, the node is suspect, and then the connection dead. */
const SUSPECT_AFTER_PULSES = 1.25;
const DEAD_AFTER_PULSES = 5;

/** How often a client asks about a suspect node, for all of its watches together. */
const CHECK_INTERVAL_MS = 2_000;

/** How long the node has to answer, before the others are asked. */
const CHECK_PATIENCE_MS = 300;

/** Yields the events of one connection. Throws once the watch should connect again. */
export class WatchStream {
  /** Set if the client has ended the stream: because it was idle, or to use another node. */
  ending: "timeout" | "failover" | undefined;
  readonly #transport: Transport;
  readonly #patience: number;
  #idleTimeoutMs = IDLE_TIMEOUT_MS;
  #pulseMs: number | undefined;
  #suspectTimer: ReturnType<typeof setTimeout> | undefined;

  /** @param patience multiplies the time for which a connection may lack pulses */
  constructor(transport: Transport, patience: number) {
    this.#transport = transport;
    this.#patience = patience;
  }

  async *events(request: ApiRequest): AsyncGenerator<ServerSentEvent, void> {
    const stream = await openStream(this.#transport, request);
    const { endpoint } = stream;
    // An open stream uses little of the link, so it must not keep other calls from being hedged.
    const transfer: Transfer = {
      uploadBytes: 0,
      hasResponse: false,
      onSilence: () => this.#abandon(stream),
    };
    endpoint.transfers.add(transfer);

    try {
      const chunks = this.#guard(request, stream);
      for await (const event of parseEventStream(splitLines(toText(chunks)))) {
        this.#readPulse(event, stream);
        yield event;
      }
    } finally {
      endpoint.transfers.delete(transfer);
      if (stream.deadline.hasExpired) {
        this.ending = "timeout";
      }
    }
  }

  /** Passes the chunks on, and suspects the node whenever the next one is overdue. */
  async *#guard(request: ApiRequest, stream: OpenStream): AsyncGenerator<Uint8Array, void> {
    try {
      const idleTimeoutMs = () => this.#idleTimeoutMs;
      for await (const chunk of readStream(this.#transport, request, stream, idleTimeoutMs)) {
        // The time that the consumer spends on a chunk must not count against the node.
        this.#stopSuspecting();
        yield chunk;
        if (this.#pulseMs !== undefined && !this.#transport.nodes.hasOneUrl) {
          this.#suspectAfter(SUSPECT_AFTER_PULSES * this.#pulseMs, stream.endpoint);
        }
      }
    } finally {
      this.#stopSuspecting();
    }
  }

  #suspectAfter(delayMs: number, endpoint: Endpoint): void {
    const suspect = () => this.#suspectTimer === timer && this.#check(endpoint, "alive");
    // Wait for one more poll of the sockets. If this process was blocked, the pulse is there.
    const timer = setTimeout(() => setImmediate(suspect), delayMs);
    this.#suspectTimer = timer;
  }

  #stopSuspecting(): void {
    clearTimeout(this.#suspectTimer);
    this.#suspectTimer = undefined;
  }

  #readPulse({ pulseMs, isCutOff }: ServerSentEvent, stream: OpenStream): void {
    if (pulseMs === undefined) {
      return;
    }
    this.#pulseMs = pulseMs;
    this.#idleTimeoutMs = Math.min(pulseMs * DEAD_AFTER_PULSES * this.#patience, IDLE_TIMEOUT_MS);

    // A node that is cut off misses the changes of the majority. The check moves the client to a
    // node that has one, if there is any, and the watch follows at the next pulse.
    // Behind a single URL, it tries other channels, which a proxy may send to other nodes.
    if (isCutOff === true) {
      if (this.#transport.nodes.next({}) === stream.endpoint) {
        this.#check(stream.endpoint, "has-majority");
      } else {
        this.#abandon(stream);
      }
    }
  }

  #check(suspect: Endpoint, question: Question): void {
    if (suspect.takeTurn(`watch ${question}`, CHECK_INTERVAL_MS) === 0) {
      this.#transport.probes.suspect(suspect, question, CHECK_PATIENCE_MS);
    }
  }

  #abandon({ deadline }: OpenStream): void {
    this.ending = "failover";
    deadline.abort(new DndError("unreachable", "the client has left the node", { status: 0 }));
  }
}
