// Serves one socket: parses its requests, runs them through a session, and writes the replies in
// order.
//
// While the window of running commands (window.ts) is full, the socket is not read, and TCP slows
// the client down. That alone would deadlock with the many clients that write a whole pipeline
// before they read any reply. So if a client stops reading, its input is buffered, for as long as
// there is memory.
//
// Clients resend the commands that a closed connection has left unanswered. Whenever possible, a
// connection therefore ends by answering every command that it has started, and starting no other.
import type { Duplex } from "node:stream";
import { clearTimeout, performance, setImmediate, setTimeout } from "@dnd/async";
import { PipelineDetector } from "./cluster/pipeline_detector.ts";
import type { ReplyType } from "./commands/command.ts";
import { type Parsed, RequestParser } from "./parser.ts";
import type { Session } from "./session/session.ts";
import { CommandWindow, type MemoryLease, WINDOW_BYTES } from "./window.ts";

/**
 * The lowest limit on the size of an argument. Keys and patterns are arguments too, and a small
 * `maxValueBytes` must not get them refused.
 */
const MIN_ARGUMENT_LIMIT_BYTES = 64 * 1024;
const MAX_REQUEST_BYTES = 32 * 1024 * 1024;

/** After a chunk of this size, the other connections get their turn. */
const TURN_BYTES = 16 * 1024;

/** An idle connection may keep this much, such as a transaction that a person is typing. */
const MAX_IDLE_BYTES = 4 * 1024;

/** Before AUTH, a connection takes nothing from the budget, and may buffer only this much. */
const MAX_UNAUTHENTICATED_BYTES = 20 * 1024;

/**
 * A client may send AUTH and a long pipeline together. While input is waiting to be parsed,
 * `MAX_UNAUTHENTICATED_BYTES` is therefore not enforced until this many commands have started.
 */
const MAX_HANDSHAKE_COMMANDS = 16;

/** A client that has not read for this long is assumed to be writing the rest of its pipeline. */
const READ_AHEAD_DELAY_MS = 250;

/**
 * How long a closing socket stays open for the client to read its replies. Closing a socket that
 * has unread input resets the connection, which could discard them.
 */
const LINGER_MS = 1_000;

const PROBE_INTERVAL_MS = 100;

/** How long input is assumed to have waited in the kernel at most, while the server was behind. */
const MAX_UNREAD_MS = 1_000;

const OUT_OF_MEMORY = "OOM the server has no memory to spare for this request";
const SERVER_STOPPING =
  "ERR outcome unknown, the command may have been applied: the server is stopping";

export interface ConnectionOptions {
  session: Session;
  /** The largest value, in bytes. A request with a larger one gets an error. */
  maxValueBytes: number;
  /** Accounts for memory. */
  budget: { lease(): MemoryLease };
  /** Called when the connection is closed because of its client. */
  onDrop: (reason: "http" | "memory") => void;
  /** Called repeatedly while the connection is behind its client, with how long it has been. */
  onBacklog?: (durationMs: number) => void;
}

/** Serves a socket until it closes. The socket must allow half-open connections. */
export class Connection {
  readonly #closing = Promise.withResolvers<void>();
  /** Resolves once the socket has closed and the last command has ended. */
  readonly closed: Promise<void> = this.#closing.promise;
  readonly #socket: Duplex;
  readonly #session: Session;
  readonly #parser: RequestParser;
  readonly #pipelines = new PipelineDetector();
  readonly #listener: Pick<ConnectionOptions, "onDrop" | "onBacklog">;
  readonly #window: CommandWindow;
  /** Covers what waits for the client: input, an open transaction, and unread replies. */
  readonly #buffers: MemoryLease;

  /** Once `stopped`, no command starts, and input is discarded. */
  #input: "open" | "ended" | "stopped" = "open";
  #readAheadTimer: NodeJS.Timeout | undefined;
  #probeTimer: NodeJS.Timeout | undefined;
  /** Since when input has been waiting for the server without interruption. */
  #behindSince: number | undefined;
  /** When the input that is being parsed reached the server. */
  #receivedAt = 0;
  #isScheduled = false;
  #startedCount = 0;

  constructor(socket: Duplex, { session, maxValueBytes, budget, ...listener }: ConnectionOptions) {
    this.#socket = socket;
    this.#session = session;
    this.#listener = listener;
    this.#parser = new RequestParser({
      maxArgumentBytes: Math.max(maxValueBytes, MIN_ARGUMENT_LIMIT_BYTES),
      maxRequestBytes: MAX_REQUEST_BYTES,
    });
    this.#window = new CommandWindow(socket, budget.lease(), maxValueBytes);
    this.#buffers = budget.lease();

    socket.on("data", (chunk: Buffer) => this.#receive(chunk));
    socket.on("end", () => {
      this.#session.endInput();
      if (this.#input === "open") {
        this.#input = "ended";
      }
      this.#schedule();
    });
    // A reset by the client is routine, and the socket closes after any error.
    socket.on("error", () => undefined);
    socket.on("close", () => {
      if (this.#window.hasProbed) {
        session.stopReads();
        this.#schedule();
      } else {
        this.destroy();
      }
    });
  }

  /** Whether a command has started, and has not been answered yet. */
  get isWorking(): boolean {
    return this.#window.first !== undefined;
  }

  /** Call this when the socket has been idle for long. Closes it if it holds memory. */
  closeIfStalled(): void {
    if (!this.isWorking && this.#bufferedBytes() > MAX_IDLE_BYTES) {
      this.#listener.onDrop("memory");
      this.destroy();
    }
  }

  /** Starts no more commands, and closes once those in progress have been answered. */
  close(): void {
    this.#input = "stopped";
    this.#parser.clear();
    this.#schedule();
  }

  /** Like {@linkcode close}, but answers the commands in progress now, with an unknown outcome. */
  interrupt(): void {
    this.#window.failAll(SERVER_STOPPING);
    this.close();
  }

  /** Closes the socket now, starts no more commands, and stops reads and slow scripts. */
  destroy(): void {
    this.#socket.destroy();
    this.#session.close();
    this.close();
  }

  #receive(chunk: Buffer): void {
    if (this.#input === "stopped") {
      return;
    }

    const now = performance.now();
    this.#receivedAt = Math.max(this.#behindSince ?? now, now - MAX_UNREAD_MS);
    this.#parser.push(chunk);

    if (!this.#session.isAuthenticated || this.#buffers.tryResize(this.#bufferedBytes())) {
      this.#advance();
      this.#yieldAfter(chunk);
      return;
    }

    // The budget has no room for this chunk. If a large request is arriving, refuse it to free its
    // memory. The connection is closed only if that does not free more than the chunk has added.
    const bytesBefore = this.#parser.heldBytes - chunk.length;
    if (this.#parser.skipLargeRequest(OUT_OF_MEMORY)) {
      this.#startCommands();
    }
    if (this.#parser.heldBytes < bytesBefore) {
      this.#advance();
    } else {
      this.#stopForMemory();
    }
  }

  /**
   * Pauses the socket after a large chunk. Node.js would otherwise read megabytes from it in a row,
   * and parsing them would delay the other connections.
   */
  #yieldAfter(chunk: Buffer): void {
    if (chunk.length >= TURN_BYTES && this.#readAheadTimer === undefined) {
      this.#socket.pause();
      this.#schedule();
    }
  }

  /** Waits for the end of the event-loop iteration, so that its replies share a write. */
  #schedule(): void {
    if (!this.#isScheduled) {
      this.#isScheduled = true;
      setImmediate(this.#runScheduled);
    }
  }

  readonly #runScheduled = (): void => {
    this.#isScheduled = false;
    const isClientReading = this.#socket.writableLength === 0;
    this.#window.writeReplies(this.#onWritten);
    const needsInput = this.#advance();

    // Input that waits in the kernel cannot be seen. But the socket has just been polled, and
    // Node.js stops reading it only once its own buffer is full.
    const { readableLength, readableHighWaterMark } = this.#socket;
    const hasWaitingInput = !needsInput || readableLength >= readableHighWaterMark;
    if (hasWaitingInput && isClientReading) {
      this.#behindSince ??= performance.now();
      this.#listener.onBacklog?.(performance.now() - this.#behindSince);
    } else {
      this.#behindSince = undefined;
    }
  };

  /** Returns whether the connection has run out of input. */
  #advance(): boolean {
    const needsInput = this.#startCommands();
    if (needsInput && this.#input === "ended") {
      this.close();
    }

    this.#regulateReading(needsInput || this.#input === "stopped" || this.#shouldLookForFin());
    this.#chargeBuffers(needsInput);
    if (this.#input === "stopped" && !this.isWorking) {
      this.#end();
    } else if (this.#window.first?.replyType !== undefined && this.#socket.writable) {
      this.#probeTimer ??= setTimeout(() => {
        this.#probeTimer = undefined;
        this.#schedule();
        this.#window.probe();
      }, PROBE_INTERVAL_MS).unref();
    }
    return needsInput;
  }

  /** Unread input would hide a FIN during a long read, so up to a window of it is buffered. */
  #shouldLookForFin(): boolean {
    return (
      this.#window.first?.replyType !== undefined &&
      this.#parser.heldBytes < WINDOW_BYTES &&
      this.#buffers.tryResize(this.#bufferedBytes() + WINDOW_BYTES)
    );
  }

  /** Fills the window. Returns whether it has run out of input. */
  #startCommands(): boolean {
    const mayStart = this.#socket.writable || this.#window.hasProbed;
    while (this.#input !== "stopped" && mayStart && this.#window.hasRoom()) {
      const { isAuthenticated, isBlocked } = this.#session;
      if (this.isWorking && (!isAuthenticated || isBlocked)) {
        break;
      }
      const parsed = this.#parser.next(isAuthenticated);
      if (parsed === undefined) {
        return true;
      }
      this.#startedCount++;
      this.#start(parsed);
    }
    return this.#parser.heldBytes === 0;
  }

  #start(parsed: Parsed): void {
    switch (parsed.type) {
      case "request":
        this.#execute(parsed.request, parsed.bytes);
        break;
      case "empty":
        // An empty request gets no reply, but takes a place in the window. Otherwise a flood of
        // them would be parsed without a pause, and block the event loop.
        this.#window.add([]);
        this.#schedule();
        break;
      case "refused":
        this.#session.recordRefusal({ limit: parsed.limit, message: parsed.error });
        this.#window.refuse(parsed.error);
        this.#schedule();
        break;
      case "malformed":
        if (parsed.limit !== undefined && this.#session.isAuthenticated) {
          this.#session.recordRefusal({ limit: parsed.limit, message: parsed.error });
        }
        this.#window.refuse(parsed.error);
        this.close();
        break;
      case "http":
        // A malicious web page can send an HTTP request to a loopback port, with Redis commands in
        // its body. Close the connection before those commands are parsed.
        this.#listener.onDrop("http");
        this.close();
        break;
    }
  }

  #execute(request: Buffer[], requestBytes: number): void {
    const isLone = this.#pipelines.record(requestBytes, {
      hasMoreInput: this.#parser.heldBytes > 0,
      isWorking: this.isWorking,
    });
    const queuedBefore = this.#session.queuedBytes;
    const pending = this.#window.add();
    const reserve = (bytes: number) => this.#window.reserve(pending, bytes);
    const onLongRead = (replyType: ReplyType) => void (pending.replyType = replyType);
    const options = { isLone, receivedAt: this.#receivedAt, onLongRead };
    void this.#session.execute(request, reserve, options).then((reply) => {
      pending.reply ??= reply;
      if (pending === this.#window.first) {
        this.#schedule();
      }
    });

    // EXEC empties the session's queue, but the queued commands stay in memory while they run.
    // Their bytes move from the lease for buffers to the lease for work.
    const dequeuedBytes = Math.max(0, queuedBefore - this.#session.queuedBytes);
    if (this.#session.isAuthenticated) {
      this.#buffers.forceResize(this.#bufferedBytes());
      this.#window.charge(pending, requestBytes + dequeuedBytes);
    }

    if (this.#session.isClosing) {
      this.close();
    }
  }

  readonly #onWritten = (): void => {
    // A completed write shows that the client is reading, so reading ahead is unnecessary. Most
    // writes complete at once and were never charged, which leaves the lease nothing to release.
    this.#cancelReadAhead();
    if (this.#buffers.bytes > 0 || !this.#session.isAuthenticated) {
      this.#schedule();
    }
  };

  #regulateReading(needsInput: boolean): void {
    const socket = this.#socket;
    const isWaitingForClient = !needsInput && socket.writableLength > 0;
    if (!isWaitingForClient) {
      this.#cancelReadAhead();
    }

    if (needsInput) {
      socket.resume();
    } else if (this.#readAheadTimer === undefined) {
      socket.pause();
      if (isWaitingForClient && this.#session.isAuthenticated) {
        this.#readAheadTimer = setTimeout(() => socket.resume(), READ_AHEAD_DELAY_MS);
      }
    }
  }

  #cancelReadAhead(): void {
    clearTimeout(this.#readAheadTimer);
    this.#readAheadTimer = undefined;
  }

  #bufferedBytes(): number {
    return this.#parser.heldBytes + this.#session.queuedBytes + this.#socket.writableLength;
  }

  #chargeBuffers(needsInput: boolean): void {
    const bytes = this.#bufferedBytes();
    const { isAuthenticated } = this.#session;
    this.#buffers.forceResize(isAuthenticated ? bytes : 0);

    const mayHaveAuth = !needsInput && this.#startedCount < MAX_HANDSHAKE_COMMANDS;
    if (!isAuthenticated && !mayHaveAuth && bytes > MAX_UNAUTHENTICATED_BYTES) {
      this.#stopForMemory();
    }
  }

  #stopForMemory(): void {
    if (this.#input !== "stopped") {
      this.#listener.onDrop("memory");
      this.#window.refuse(OUT_OF_MEMORY);
      this.close();
    }
  }

  #end(): void {
    const socket = this.#socket;
    this.#window.release();

    if (socket.destroyed) {
      this.#buffers.release();
      this.#closing.resolve();
    } else if (!socket.writableEnded) {
      socket.end(() => setTimeout(() => socket.destroy(), LINGER_MS).unref());
    }
  }
}
