// The messages that carry RPCs over a WebSocket, as the protocol's SPEC.md defines them.
//
// An HTTP request costs more CPU than the small RPC inside it. A WebSocket pays for the headers
// once. Apart from the stream of small RPCs (frames.ts), it carries one call at a time. A large
// page therefore delays no vote, and a caller cancels by closing the connection.
//
// A sender cannot see its message move, because the kernel or a proxy takes megabytes at once. So
// the receiver of a slow message reports its progress, in unsolicited pongs (RFC 6455, section
// 5.5.3). Both ends poll the byte count of the TCP socket: that costs a quick call nothing, and
// does not wait for a whole TLS record.
import process from "node:process";
import { DndError } from "@dnd/api";
import { RPCS } from "./catalog.ts";

/** Whether this runtime can carry RPCs. Bun's `ws` hides the bytes from `ConnectionTable`. */
export function supportsWebSockets(): boolean {
  return !("bun" in process.versions);
}

export function unsupportedRuntimeError(): DndError {
  return new DndError(
    "unavailable",
    "Bun cannot carry RPCs between nodes: run all nodes of a cluster, and dnd doctor, on Node.js",
  );
}

export const WEBSOCKET_OPTIONS = {
  perMessageDeflate: false,
  autoPong: false,
  maxFragments: 1,
} as const;

/** The largest request body in a message. */
export const MAX_BODY_BYTES: number = Math.max(
  ...Object.values(RPCS).map(({ limits }) => limits.bytes),
);
/** The most bytes that precede the body in a message. */
export const MAX_PREFIX_BYTES = 256;

/** How often both ends poll for progress. link/link.ts checks the timeouts that depend on it. */
export const PROGRESS_INTERVAL_MS = 100;
/** The fewest bytes that count as progress, so that a trickle cannot keep a connection open. */
export const PROGRESS_BYTES = 1024;

/** The payloads of the pongs: more of a message has arrived, or its handler is still running. */
export const NOTICES: Record<Notice, Uint8Array> = {
  receiving: Uint8Array.of(),
  executing: Uint8Array.of(1),
};
export type Notice = "receiving" | "executing";

const SUCCESS = Uint8Array.of(0);
const FAILURE = Uint8Array.of(1);

/** The name of an RPC, which may be unknown, and its encoded request. */
export interface Call {
  name: string;
  body: Uint8Array;
}

/** An encoded response, or an encoded `RpcError`. */
export interface Reply {
  isError: boolean;
  body: Uint8Array;
}

export function encodeCall(name: string, body: Uint8Array): Buffer {
  const message = Buffer.allocUnsafe(1 + name.length + body.length);
  message[0] = name.length;
  message.write(name, 1, "latin1");
  message.set(body, 1 + name.length);
  return message;
}

/** @throws {DndError} `invalid-request` if the message is truncated */
export function decodeCall(message: Buffer): Call {
  const bodyOffset = 1 + (message[0] ?? 0);
  if (bodyOffset > message.length) {
    throw new DndError("invalid-request", "A message must start with a length and an RPC's name");
  }
  return { name: message.toString("latin1", 1, bodyOffset), body: message.subarray(bodyOffset) };
}

export function encodeReply({ isError, body }: Reply): Buffer {
  return Buffer.concat([isError ? FAILURE : SUCCESS, body]);
}

export function decodeReply(message: Buffer): Reply {
  return { isError: message[0] !== SUCCESS[0], body: message.subarray(1) };
}
