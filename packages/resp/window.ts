// The commands of a connection that have started, and whose replies have not been written yet.
//
// Pipelined commands run concurrently within this window. The size of a reply is unknown until its
// command has run, so the window is limited both by the number of commands and by the bytes that
// they are expected to hold, judging by recent replies.
//
// A long read must stop when its client has gone. But a client that has exited and one that has
// finished sending, as netcat does, both send a FIN. Only data tells them apart, which the former
// answers with a reset. So after a FIN, the first byte of a slow reply is sent ahead as a *probe*.
// The reset that it provokes stops only reads: the writes of the whole pipeline still run.
import type { Duplex } from "node:stream";
import type { ReplyType } from "./commands/command.ts";

const KIB = 1024;
const MIB = 1024 * KIB;

/** No command starts while the unsent and the expected replies exceed this. */
export const WINDOW_BYTES: number = 2 * MIB;

/**
 * Limits the number of commands in the window, so that their replies fit in this many bytes even if
 * each returns a value of the maximum size.
 */
const WORST_CASE_WINDOW_BYTES = 64 * MIB;
const MAX_WINDOW_COMMANDS = 256;

/** The approximate memory use of a running command, apart from its arguments and its reply. */
const COMMAND_OVERHEAD_BYTES = KIB;

/** Smaller parts of replies are copied into one write. */
const MAX_COALESCED_BYTES = 16 * KIB;

/** A share of the server's memory. */
export interface MemoryLease {
  readonly bytes: number;
  /** Changes the size if there is room. Shrinking always succeeds. */
  tryResize(bytes: number): boolean;
  /** Changes the size, for memory that is in use already. */
  forceResize(bytes: number): void;
  /** Returns the bytes. The lease is not charged afterwards. */
  release(): void;
}

/** A command in the window. */
interface Pending {
  heldBytes: number;
  reply: Uint8Array[] | undefined;
  /** For a long read: the first byte of its reply, unless it fails. */
  replyType: ReplyType | undefined;
  hasSentReplyType: boolean;
}

export class CommandWindow {
  /** Whether any reply has been begun as a probe. */
  hasProbed = false;
  readonly #socket: Duplex;
  /** Covers the pending commands. */
  readonly #lease: MemoryLease;
  readonly #maxPending: number;
  readonly #pending: Pending[] = [];
  #expectedReplyBytes: number;

  constructor(socket: Duplex, lease: MemoryLease, maxValueBytes: number) {
    this.#socket = socket;
    this.#lease = lease;
    this.#maxPending = Math.min(WORST_CASE_WINDOW_BYTES / maxValueBytes, MAX_WINDOW_COMMANDS);
    this.#expectedReplyBytes = maxValueBytes;
  }

  /** The command that the next reply is for, unless the window is empty. */
  get first(): Readonly<Pending> | undefined {
    return this.#pending[0];
  }

  hasRoom(): boolean {
    const { length } = this.#pending;
    const { bytes } = this.#lease;
    const expectedBytes = this.#socket.writableLength + bytes + length * this.#expectedReplyBytes;
    if (length >= this.#maxPending || expectedBytes > WINDOW_BYTES) {
      return false;
    }

    // Test whether the budget has room for another command, by growing the lease and shrinking it
    // again. A connection may always run one command, so that it makes progress without room.
    return (
      length === 0 ||
      (this.#lease.tryResize(bytes + COMMAND_OVERHEAD_BYTES) && this.#lease.tryResize(bytes))
    );
  }

  add(reply?: Uint8Array[]): Pending {
    const pending = { heldBytes: 0, reply, replyType: undefined, hasSentReplyType: false };
    this.#pending.push(pending);
    return pending;
  }

  /** Charges a command for its request, which is in memory already. */
  charge(pending: Pending, requestBytes: number): void {
    const bytes = COMMAND_OVERHEAD_BYTES + requestBytes;
    pending.heldBytes += bytes;
    this.#lease.forceResize(this.#lease.bytes + bytes);
  }

  /** Grants a command more memory, if there is room. */
  reserve(pending: Pending, bytes: number): boolean {
    const isGranted = this.#lease.tryResize(this.#lease.bytes + bytes);
    pending.heldBytes += isGranted ? bytes : 0;
    return isGranted;
  }

  /** Adds a request that gets an error without running. */
  refuse(error: string): void {
    this.add(encodeError(error));
  }

  /** Answers each command that has no reply yet with an error. */
  failAll(error: string): void {
    this.#pending.forEach((pending) => (pending.reply ??= encodeError(error)));
  }

  /** Provokes a reset, if a long read is running and its client has gone. */
  probe(): void {
    const socket = this.#socket;
    const [first] = this.#pending;
    if (first?.replyType === undefined || first.reply !== undefined || !socket.writable) {
      return;
    }

    if (socket.readableEnded && !first.hasSentReplyType) {
      first.hasSentReplyType = true;
      this.hasProbed = true;
      socket.write(first.replyType);
    }
    // A socket that has ended or is paused notices a reset only when it writes.
    if (socket.writableLength === 0) {
      socket.write("");
    }
  }

  /** Writes the replies that no unfinished command precedes. */
  writeReplies(onWritten: () => void): void {
    const chunks: Uint8Array[] = [];
    while (this.#pending[0]?.reply !== undefined) {
      const { reply, heldBytes, replyType, hasSentReplyType } = this.#pending[0];
      this.#pending.shift();
      this.#lease.tryResize(this.#lease.bytes - heldBytes);

      if (hasSentReplyType && reply[0] !== undefined) {
        // An error cannot follow the probe, so the client learns of it from the truncated reply.
        if (reply[0][0] !== replyType?.charCodeAt(0)) {
          this.#socket.destroy();
        }
        reply[0] = reply[0].subarray(1);
      }

      let replyBytes = 0;
      for (const chunk of reply) {
        chunks.push(chunk);
        replyBytes += chunk.length;
      }
      this.#expectedReplyBytes = Math.max(replyBytes, this.#expectedReplyBytes / 2);
    }

    if (chunks.length > 0 && this.#socket.writable) {
      // Copy the replies that have to wait for the client. Each could otherwise keep a slab of the
      // shared pool in memory, while only its own length is charged.
      const mustWait = this.#socket.writableLength > 0;
      this.#socket.cork();
      for (const chunk of coalesce(chunks)) {
        const isShared = mustWait && chunk.length < chunk.buffer.byteLength;
        this.#socket.write(isShared ? new Uint8Array(chunk) : chunk, onWritten);
      }
      this.#socket.uncork();
    }
  }

  release(): void {
    this.#lease.release();
  }
}

function encodeError(error: string): Uint8Array[] {
  return [Buffer.from(`-${error}\r\n`)];
}

/** Joins each run of small chunks. */
function coalesce(chunks: Uint8Array[]): Uint8Array[] {
  if (chunks.length === 1) {
    return chunks;
  }

  const result: Uint8Array[] = [];
  let runStart = 0;
  for (const [index, chunk] of chunks.entries()) {
    if (chunk.length > MAX_COALESCED_BYTES) {
      result.push(Buffer.concat(chunks.slice(runStart, index)), chunk);
      runStart = index + 1;
    }
  }
  result.push(Buffer.concat(chunks.slice(runStart)));
  return result;
}
