// Node.js starts every pipelined request as soon as it is parsed, and buffers the responses until
// it is their turn. One connection could therefore hold any amount of memory. Here, the requests
// of a connection run one at a time, and the socket is not read while too many are waiting.
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { BUDGET_LIMITS, type BudgetLimits, type Lease } from "./byte_budget.ts";

/** Reading stops at this many waiting requests, although data already read is still parsed. */
const MAX_WAITING_REQUESTS = 8;

/** The approximate memory use of a parsed request that has not started. */
const WAITING_REQUEST_BYTES = 4 * 1024;

/** Pipelining needs no token, so waiting requests have a small budget of their own. */
export const PIPELINE_BUDGET_LIMITS: BudgetLimits = {
  ...BUDGET_LIMITS,
  totalBytes: 24 * 1024 * 1024,
  headroomBytes: 8 * 1024 * 1024,
  slowClientBytes: 4 * 1024 * 1024,
};

/** Tells Node's HTTP parser that the rest of the data is not HTTP. */
const STOP_PARSING = 2;

/** The pipelined requests of one connection. */
export class Pipeline {
  readonly #socket: Socket;
  readonly #lease: Lease;
  readonly #onOverflow: () => void;
  /** For each waiting request, a function that ends its wait. */
  readonly #waiting = new Set<(isOpen: boolean) => void>();

  /** @param onOverflow closes the connection, if the budget has no room for its requests */
  constructor(socket: Socket, { lease, onOverflow }: { lease: Lease; onOverflow: () => void }) {
    this.#socket = socket;
    this.#lease = lease;
    this.#onOverflow = onOverflow;

    // The HTTP parser resumes the socket after each request.
    socket.on("resume", () => this.#pauseIfFull());
    socket.on("close", () => {
      lease.release();
      for (const finish of this.#waiting) {
        finish(false);
      }
    });
  }

  /**
   * Waits until the previous responses have been flushed.
   *
   * @returns false if the connection has closed instead
   */
  awaitTurn(response: ServerResponse<IncomingMessage>): Promise<boolean> {
    if (this.#socket.destroyed) {
      return Promise.resolve(false);
    }

    return new Promise((resolve) => {
      const finish = (isOpen: boolean) => {
        this.#waiting.delete(finish);
        this.#update();
        // Responses that need no I/O would otherwise follow each other without yielding.
        setImmediate(() => resolve(isOpen && !this.#socket.destroyed));
      };
      response.once("socket", () => finish(true));
      this.#waiting.add(finish);
      this.#update();
    });
  }

  #update(): void {
    if (this.#socket.destroyed) {
      return;
    }
    if (!this.#lease.tryResize(this.#waiting.size * WAITING_REQUEST_BYTES)) {
      this.#onOverflow();
      stopParsing(this.#socket);
      return;
    }

    // The wait starts again with each change, so only a connection that is stuck counts as slow.
    this.#lease.stopWaiting();
    if (this.#waiting.size > 0) {
      this.#lease.startWaiting();
    }

    if (this.#waiting.size === MAX_WAITING_REQUESTS - 1) {
      this.#socket.resume();
    }
    this.#pauseIfFull();
  }

  #pauseIfFull(): void {
    if (this.#waiting.size >= MAX_WAITING_REQUESTS) {
      this.#socket.pause();
    }
  }
}

/**
 * Node.js parses all the data that it has read, even from a destroyed socket, and keeps the
 * resulting requests until the event-loop iteration ends. With thousands of requests per read, a
 * few hundred sockets would take gigabytes. No public API prevents this.
 */
function stopParsing(socket: Socket): void {
  const { parser } = socket as { parser?: { onIncoming: () => number } | null };
  if (parser) {
    parser.onIncoming = () => STOP_PARSING;
  }
}
