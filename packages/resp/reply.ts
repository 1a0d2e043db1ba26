// Replies, and their encoding in both versions of the protocol
// (https://redis.io/docs/latest/develop/reference/protocol-spec/).
//
// Redis has no notion of text. Strings in this package therefore hold one byte per character
// (latin1), so that a client's bytes are echoed unchanged.
import type { Refusal } from "./host.ts";

/** A larger value is sent from its own buffer. A smaller one is cheaper to copy. */
const MAX_COPIED_BYTES = 4096;

/** The memory that an element of a reply takes, besides its bytes. */
const ELEMENT_BYTES = 128;

export type ProtocolVersion = 2 | 3;

/**
 * An error reply. Its message starts with an uppercase prefix, such as `ERR`. A `cause` is reported
 * to the host as the failure of the command.
 */
export class ReplyError extends Error {}

/**
 * An error that Redis would not have given. No application expects the rest of its block or script
 * to go on without the command, so all their changes are discarded.
 */
export class AbortingError extends ReplyError {}

/**
 * An error for a use of a command that Redis supports and dnd does not, such as a script that calls
 * LPUSH. It is also reported to the operator.
 */
export class UnsupportedError extends AbortingError {
  /** A few lowercase words for the log. */
  readonly feature: string;

  constructor(feature: string, message: string) {
    super(message);
    this.feature = feature;
  }
}

/** An error for a request that exceeds one of dnd's limits. It is also reported to the operator. */
export class RefusalError extends AbortingError implements Refusal {
  readonly limit: Refusal["limit"];

  constructor(limit: Refusal["limit"], message: string) {
    super(message);
    this.limit = limit;
  }
}

/**
 * Strings and bytes are bulk strings, and numbers are integers. In RESP2, a `double` is a bulk
 * string, and `pairs` are one flat array. An `encoded` reply is sent as it is.
 */
export type Reply =
  | null
  | number
  | bigint
  | string
  | Uint8Array
  | ReplyError
  | Reply[]
  | Set<Reply>
  | Map<string, Reply>
  | { simple: string }
  | { double: string }
  | { pairs: [Reply, Reply][] }
  | { verbatim: string }
  | { encoded: Uint8Array };

export const OK: Reply = { simple: "OK" };

/** RESP2 tells this from the null of a bulk string. */
export const NULL_ARRAY: Record<ProtocolVersion, Reply> = {
  2: { encoded: Buffer.from("*-1\r\n") },
  3: null,
};

/** Estimates the memory that a reply takes until it has been sent, in bytes. */
export function sizeOf(reply: Reply): number {
  if (typeof reply === "string" || reply instanceof Uint8Array) {
    return reply.length;
  }
  if (reply === null || reply === OK || typeof reply !== "object") {
    return 0;
  }
  if (reply instanceof ReplyError) {
    return reply.message.length;
  }

  const isAggregate = Symbol.iterator in reply;
  const elements: Reply[] = isAggregate ? [...reply] : Object.values<Reply>(reply);
  const overheadBytes = isAggregate ? elements.length * ELEMENT_BYTES : 0;
  return elements.reduce<number>((bytes, element) => bytes + sizeOf(element), overheadBytes);
}

/** Encodes a reply as chunks to be written in order. */
export function encodeReply(reply: Reply, protocol: ProtocolVersion): Uint8Array[] {
  const isResp3 = protocol === 3;
  const chunks: Uint8Array[] = [];
  let text = "";

  const append = (item: Reply): void => {
    if (item === null) {
      text += isResp3 ? "_\r\n" : "$-1\r\n";
    } else if (typeof item === "number" || typeof item === "bigint") {
      text += `:${item}\r\n`;
    } else if (typeof item === "string") {
      text += `$${item.length}\r\n${item}\r\n`;
    } else if (item instanceof Uint8Array && item.length <= MAX_COPIED_BYTES) {
      append(toText(item));
    } else if (item instanceof Uint8Array) {
      chunks.push(Buffer.from(`${text}$${item.length}\r\n`, "latin1"), item);
      text = "\r\n";
    } else if (item instanceof ReplyError) {
      // An error may quote the client's input, which must not be able to end the line.
      text += `-${item.message.replace(/[\r\n]/g, " ")}\r\n`;
    } else if (Array.isArray(item)) {
      text += `*${item.length}\r\n`;
      item.forEach(append);
    } else if (item instanceof Set) {
      text += `${isResp3 ? "~" : "*"}${item.size}\r\n`;
      item.forEach(append);
    } else if (item instanceof Map) {
      text += isResp3 ? `%${item.size}\r\n` : `*${2 * item.size}\r\n`;
      [...item].forEach((pair) => pair.forEach(append));
    } else if ("simple" in item) {
      text += `+${item.simple}\r\n`;
    } else if ("double" in item) {
      text += isResp3 ? `,${item.double}\r\n` : `$${item.double.length}\r\n${item.double}\r\n`;
    } else if ("pairs" in item) {
      append(isResp3 ? item.pairs : item.pairs.flat());
    } else if ("encoded" in item) {
      chunks.push(Buffer.from(text, "latin1"), item.encoded);
      text = "";
    } else if (isResp3) {
      text += `=${"txt:".length + item.verbatim.length}\r\ntxt:${item.verbatim}\r\n`;
    } else {
      append(item.verbatim);
    }
  };

  append(reply);
  chunks.push(Buffer.from(text, "latin1"));
  return chunks;
}

/** Returns bytes as a string with one character per byte. */
export function toText(bytes: Uint8Array): string {
  return Buffer.isBuffer(bytes)
    ? bytes.toString("latin1")
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1");
}

/** A script or a transaction has exceeded its time, its memory or its size. */
export class LimitError extends RefusalError {
  constructor(message: string) {
    super("execution", message);
  }
}

/** The result of a script that has changed nothing and must run again. No client receives it. */
export const INTERRUPTED: ReplyError = new ReplyError("ERR the script was interrupted");

/** Aborts EXEC after WATCH. The client receives a null instead. */
export const WATCHED_KEY_CHANGED: AbortingError = new AbortingError(
  "ERR a watched key has changed",
);

/** Returns a thrown error reply, and throws any other error again. */
export function asReply(error: unknown): ReplyError {
  if (error instanceof ReplyError) {
    return error;
  }
  throw error;
}
