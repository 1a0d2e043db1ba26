// The frames of a *stream*: one lasting WebSocket that carries a node's small RPCs to one peer.
//
// A write to a socket costs more than the RPCs in it, so those of one turn of the event loop share
// a frame, and so do their replies. Each *part* of a frame has the id of its call, because replies
// return in any order. Everything on a stream waits for what was sent before it, so sizes are
// limited, and a larger RPC takes a connection of its own.
import { DndError } from "@dnd/api";

/** The largest request on a stream. A frame that has reached this size takes no further part. */
export const MAX_STREAM_REQUEST_BYTES: number = 64 * 1024;
export const MAX_STREAM_RESPONSE_BYTES: number = 256 * 1024;
/** Leaves room for the part that has filled a frame. */
export const MAX_FRAME_BYTES: number = MAX_STREAM_RESPONSE_BYTES + 2 * MAX_STREAM_REQUEST_BYTES;

/** How many calls of a stream may be in progress on the receiver. */
export const MAX_STREAM_CALLS = 64;

/** The first byte of a reply. After `tooLarge`, the caller repeats the call outside the stream. */
export const STATUS = { success: 0, failure: 1, tooLarge: 2 } as const;

/** The id and the length of the rest. */
const HEADER_BYTES = 8;

export interface Part {
  id: number;
  /** What precedes the body: an RPC's name with its length, or the status of a reply. */
  prefix: Uint8Array;
  body: Uint8Array;
}

/** Encodes the first parts, at least one, and removes them from the list. */
export function takeFrame(parts: Part[]): Buffer {
  let bytes = 0;
  let count = 0;
  while (count < parts.length && bytes < MAX_STREAM_REQUEST_BYTES) {
    const { prefix, body } = parts[count++] as Part;
    bytes += HEADER_BYTES + prefix.length + body.length;
  }

  const frame = Buffer.allocUnsafe(bytes);
  let offset = 0;
  for (const { id, prefix, body } of parts.splice(0, count)) {
    frame.writeUInt32BE(id, offset);
    frame.writeUInt32BE(prefix.length + body.length, offset + 4);
    frame.set(prefix, offset + HEADER_BYTES);
    frame.set(body, offset + HEADER_BYTES + prefix.length);
    offset += HEADER_BYTES + prefix.length + body.length;
  }
  return frame;
}

/**
 * Passes each part of a frame on, as the message that it would be on a connection of its own.
 *
 * @throws {DndError} `invalid-request` if the frame is empty or truncated
 */
export function forEachPart(frame: Buffer, receive: (id: number, message: Buffer) => void): void {
  let offset = 0;
  do {
    const start = offset + HEADER_BYTES;
    const end = start <= frame.length ? start + frame.readUInt32BE(offset + 4) : Infinity;
    if (end > frame.length) {
      throw new DndError("invalid-request", "A frame must consist of whole parts");
    }
    receive(frame.readUInt32BE(offset), frame.subarray(start, end));
    offset = end;
  } while (offset < frame.length);
}
