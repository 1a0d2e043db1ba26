// Parses the requests of Redis clients: arrays of bulk strings, and inline commands.
//
// The input is untrusted. Memory is allocated only for bytes that have arrived, never for a
// declared length, and the time is linear in the input, however it is split into chunks. Arguments
// are copies, so one that is stored does not retain the buffer that it arrived in.
//
// The grammar and the error texts are those of `networking.c` in Redis 7.
import type { Refusal } from "./host.ts";
import { splitInline } from "./inline.ts";

const CR = 0x0d;
const LF = 0x0a;
const ASTERISK = 0x2a;
const DOLLAR = 0x24;
const MINUS = 0x2d;
const ZERO = 0x30;

const MAX_LINE_BYTES = 64 * 1024;
const MAX_DECLARED_ARGUMENTS = 2 ** 31 - 1;
const MAX_DECLARED_BYTES = 512 * 1024 * 1024;
const MAX_UNAUTHENTICATED_ARGUMENTS = 10;
const MAX_UNAUTHENTICATED_BYTES = 16 * 1024;

/** The approximate memory use of an argument, apart from its content. */
const ARGUMENT_OVERHEAD_BYTES = 200;

/** Up to this size, a loop is faster than the call that copies a range. */
const MAX_LOOP_COPY_BYTES = 64;

const LARGE_REQUEST_BYTES = 1024;
const GROWTH_FACTOR = 1.5;
const EMPTY: Buffer = Buffer.alloc(0);

/** The first line of an HTTP request, or a header that every browser sends. */
const HTTP_LINE = /^(post\s|post$|host:|\S+ (\/|\*|https?:)\S* HTTP\/\d\.\d\r?$)/i;

/** A request beyond these limits is skipped, and refused. */
interface RequestLimits {
  /** The largest argument, in bytes. */
  maxArgumentBytes: number;
  /** The largest total of the arguments, each with an overhead that also limits their number. */
  maxRequestBytes: number;
}

export type Parsed =
  /** `bytes` is the approximate memory use of the request. */
  | { type: "request"; request: Buffer[]; bytes: number }
  /** A request without a command, which gets no reply. */
  | { type: "empty" }
  /** A well-formed request that was skipped. The requests after it are intact. */
  | { type: "refused"; error: string; limit: Refusal["limit"] }
  /** The rest of the input cannot be interpreted, so the parser must not be used again. */
  | { type: "malformed"; error: string; limit: Refusal["limit"] | undefined }
  /** The client speaks HTTP. The parser must not be used again. */
  | { type: "http" };

/** An array whose arguments have not all arrived. */
interface PartialRequest {
  request: Buffer[];
  bytes: number;
  missingArguments: number;
  /** What remains of the current argument with its CRLF, once its header has been read. */
  missingBytes: number | undefined;
  /** Set if the request is being skipped. */
  refusal: Parsed | undefined;
}

/** An incremental parser for the input of one connection. */
export class RequestParser {
  readonly #limits: RequestLimits;
  /** The unread input is between `#start` and `#end`. */
  #buffer = EMPTY;
  #start = 0;
  #end = 0;
  /** How much of the unread input is known to have no line ending. */
  #searchedBytes = 0;
  #partial: PartialRequest | undefined;

  constructor(limits: RequestLimits) {
    this.#limits = limits;
  }

  /** The memory that holds unread input and an incomplete request. */
  get heldBytes(): number {
    return this.#buffer.length + (this.#partial?.bytes ?? 0);
  }

  /** Adds input. The parser may keep the chunk, but does not modify it. */
  push(chunk: Buffer): void {
    if (this.#start === this.#end) {
      this.#buffer = chunk;
      this.#start = 0;
      this.#end = chunk.length;
      return;
    }

    if (this.#end + chunk.length > this.#buffer.length) {
      this.#reallocate(Math.ceil(GROWTH_FACTOR * (this.#end - this.#start + chunk.length)));
    }
    this.#end += chunk.copy(this.#buffer, this.#end);
  }

  /** Returns the next request, or undefined if it needs more input. */
  next(isAuthenticated: boolean): Parsed | undefined {
    let parsed: Parsed | undefined;
    while (parsed === undefined && this.#start < this.#end) {
      const startBefore = this.#start;
      parsed = this.#step(isAuthenticated);
      if (this.#start === startBefore) {
        break;
      }
    }

    const unreadBytes = this.#end - this.#start;
    const isMostlyRead = unreadBytes < this.#buffer.length / 4;
    if (isMostlyRead && (unreadBytes === 0 || parsed === undefined)) {
      this.#reallocate(unreadBytes);
    }
    return parsed;
  }

  /**
   * Refuses the incomplete request if it is large. The next call of `next` frees its memory. A
   * small request is never skipped, because it could be MULTI or EXEC: without its MULTI, for
   * example, the commands of a transaction would run one by one.
   *
   * @returns whether there is such a request
   */
  skipLargeRequest(error: string): boolean {
    const partial = this.#partial;
    if (
      partial === undefined ||
      partial.bytes + (partial.missingBytes ?? 0) < LARGE_REQUEST_BYTES
    ) {
      return false;
    }

    skip(partial, "capacity", error);
    return true;
  }

  /** Discards all input. */
  clear(): void {
    this.#partial = undefined;
    this.#searchedBytes = 0;
    this.#start = this.#end;
    this.#reallocate(0);
  }

  /** Consumes one line or argument, if it has arrived. */
  #step(isAuthenticated: boolean): Parsed | undefined {
    const partial = this.#partial;
    if (partial === undefined) {
      const isArray = this.#buffer[this.#start] === ASTERISK;
      return isArray ? this.#readArrayHeader(isAuthenticated) : this.#readInline(isAuthenticated);
    }

    return partial.missingBytes === undefined
      ? this.#readArgumentHeader(partial, isAuthenticated)
      : this.#readArgument(partial, partial.missingBytes);
  }

  #readInline(isAuthenticated: boolean): Parsed | undefined {
    const lineEnd = this.#find(LF, this.#end);
    if (lineEnd === "too-long") {
      return malformed("too big inline request", "request-size");
    }
    if (lineEnd === undefined) {
      return undefined;
    }

    const line = this.#buffer.toString("latin1", this.#start, lineEnd);
    this.#start = lineEnd + 1;
    if (HTTP_LINE.test(line)) {
      return { type: "http" };
    }

    const words = splitInline(line);
    if (words === undefined) {
      return malformed("unbalanced quotes in request");
    }
    if (!isAuthenticated && words.length > MAX_UNAUTHENTICATED_ARGUMENTS) {
      return malformed("unauthenticated multibulk length");
    }

    // Unlike `Buffer.from`, this takes nothing from the shared pool. See `copyOf`.
    const request = words.map((word) => Buffer.alloc(word.length, word, "latin1"));
    const bytes = line.length + words.length * ARGUMENT_OVERHEAD_BYTES;
    return words.length === 0 ? { type: "empty" } : { type: "request", request, bytes };
  }

  #readArrayHeader(isAuthenticated: boolean): Parsed | undefined {
    const lineEnd = this.#find(CR, this.#end - 1);
    if (lineEnd === "too-long") {
      return malformed("too big mbulk count string");
    }
    if (lineEnd === undefined) {
      return undefined;
    }

    const count = this.#readLength(lineEnd);
    if (count === undefined || count > MAX_DECLARED_ARGUMENTS) {
      return malformed(
        "invalid multibulk length",
        count === undefined ? undefined : "request-size",
      );
    }
    if (!isAuthenticated && count > MAX_UNAUTHENTICATED_ARGUMENTS) {
      return malformed("unauthenticated multibulk length");
    }

    if (count <= 0) {
      return { type: "empty" };
    }

    this.#partial = {
      request: [],
      bytes: 0,
      missingArguments: count,
      missingBytes: undefined,
      refusal: undefined,
    };
    return undefined;
  }

  #readArgumentHeader(partial: PartialRequest, isAuthenticated: boolean): Parsed | undefined {
    const lineEnd = this.#find(CR, this.#end - 1);
    if (lineEnd === "too-long") {
      return malformed("too big bulk count string");
    }
    if (lineEnd === undefined) {
      return undefined;
    }
    if (this.#buffer[this.#start] !== DOLLAR) {
      const found = this.#buffer.toString("latin1", this.#start, this.#start + 1);
      return malformed(`expected '$', got '${found.replace(/[^ -~]/, " ")}'`);
    }

    const length = this.#readLength(lineEnd);
    if (length === undefined || length < 0 || length > MAX_DECLARED_BYTES) {
      return malformed("invalid bulk length", (length ?? 0) > 0 ? "value-size" : undefined);
    }
    if (!isAuthenticated && length > MAX_UNAUTHENTICATED_BYTES) {
      return malformed("unauthenticated bulk length");
    }

    const { maxArgumentBytes, maxRequestBytes } = this.#limits;
    if (length > maxArgumentBytes) {
      skip(
        partial,
        "value-size",
        `ERR string exceeds maximum allowed size (${maxArgumentBytes} bytes)`,
      );
    } else if (partial.bytes + length + ARGUMENT_OVERHEAD_BYTES > maxRequestBytes) {
      skip(
        partial,
        "request-size",
        `ERR request exceeds maximum allowed size (${maxRequestBytes} bytes)`,
      );
    }
    partial.missingBytes = length + 2;
    return undefined;
  }

  /** Like Redis, this ignores the content of the two bytes that end an argument. */
  #readArgument(partial: PartialRequest, missingBytes: number): Parsed | undefined {
    const unreadBytes = this.#end - this.#start;
    if (unreadBytes < missingBytes) {
      if (partial.refusal !== undefined) {
        partial.missingBytes = missingBytes - unreadBytes;
        this.#start = this.#end;
      }
      return undefined;
    }

    if (partial.refusal === undefined) {
      const argument = copyOf(this.#buffer, this.#start, missingBytes - 2);
      partial.request.push(argument);
      partial.bytes += argument.length + ARGUMENT_OVERHEAD_BYTES;
    }
    this.#start += missingBytes;
    partial.missingBytes = undefined;
    if (--partial.missingArguments > 0) {
      return undefined;
    }

    this.#partial = undefined;
    const { request, bytes, refusal } = partial;
    return refusal ?? { type: "request", request, bytes };
  }

  /** Returns the position of the byte that ends the current line, if it is before `end`. */
  #find(byte: number, end: number): number | "too-long" | undefined {
    const buffer = this.#buffer;
    const limit = Math.min(end, this.#start + MAX_LINE_BYTES + 1);
    for (let index = this.#start + this.#searchedBytes; index < limit; index++) {
      if (buffer[index] === byte) {
        this.#searchedBytes = 0;
        return index;
      }
    }

    this.#searchedBytes = limit - this.#start;
    return this.#searchedBytes > MAX_LINE_BYTES ? "too-long" : undefined;
  }

  /** Consumes a header. Returns its number, unless that is not a canonical decimal integer. */
  #readLength(lineEnd: number): number | undefined {
    const buffer = this.#buffer;
    const isNegative = buffer[this.#start + 1] === MINUS;
    const first = this.#start + (isNegative ? 2 : 1);
    this.#start = lineEnd + 2;

    const hasLeadingZero = buffer[first] === ZERO && (isNegative || lineEnd > first + 1);
    if (first === lineEnd || hasLeadingZero) {
      return undefined;
    }

    let length = 0;
    for (let index = first; index < lineEnd; index++) {
      const digit = (buffer[index] ?? 0) - ZERO;
      if (digit < 0 || digit > 9) {
        return undefined;
      }
      length = length * 10 + digit;
    }
    return isNegative ? -length : length;
  }

  #reallocate(capacity: number): void {
    const previous = this.#buffer;
    this.#buffer = capacity === 0 ? EMPTY : Buffer.allocUnsafeSlow(capacity);
    this.#end = capacity === 0 ? 0 : previous.copy(this.#buffer, 0, this.#start, this.#end);
    this.#start = 0;
  }
}

/**
 * Copies bytes into a buffer of their own. A buffer from Node's shared pool would keep a whole slab
 * of the pool in memory for as long as the argument is stored.
 */
function copyOf(source: Buffer, start: number, length: number): Buffer {
  const copy = Buffer.allocUnsafeSlow(length);
  if (length > MAX_LOOP_COPY_BYTES) {
    source.copy(copy, 0, start, start + length);
    return copy;
  }

  for (let index = 0; index < length; index++) {
    copy[index] = source[start + index] ?? 0;
  }
  return copy;
}

function skip(partial: PartialRequest, limit: Refusal["limit"], error: string): void {
  partial.refusal ??= { type: "refused", error, limit };
  partial.request = [];
  partial.bytes = 0;
}

function malformed(reason: string, limit?: Refusal["limit"]): Parsed {
  return { type: "malformed", error: `ERR Protocol error: ${reason}`, limit };
}
