// Books a room unless another booking overlaps. A booking includes its start, but not its end.
import { isDeepStrictEqual } from "node:util";
import { checkInteger, idText, key } from "./keys.ts";
import type { Store } from "./tenants.ts";

export type Booking = { id: string; room: string; startMs: number; endMs: number };

/** Returns whether this very booking is stored, by this call or by an earlier one. */
export async function book(dnd: Store, booking: Booking): Promise<boolean> {
  const { startMs, endMs } = booking;
  const room = idText(booking.room);
  checkInteger("startMs", startMs, 0);
  checkInteger("endMs", endMs, 0);
  if (startMs >= endMs) {
    throw new RangeError("A booking must end after its start");
  }

  return dnd.transact(async (tx) => {
    // Bookings never overlap, so only the last one that starts before `endMs` matters.
    const range = { prefix: key("bookings", room, ""), end: key("bookings", room, endMs) };
    const { items } = await tx.list<Booking>(
      { ...range, reverse: true, limit: 1, values: true },
      { guard: key("guards", room) },
    );
    const last = items[0]?.value;
    if (last !== undefined && last.endMs > startMs) {
      return isDeepStrictEqual(asStored(last), asStored(booking));
    }
    tx.put(key("bookings", room, startMs), booking);
    return true;
  });
}

/** Replaces each field by its JSON text, so that a `Date` equals its stored form. */
function asStored(booking: Booking): unknown {
  const toText = (_: string, value: unknown, json?: { source?: string }) => json?.source ?? value;
  return JSON.parse(JSON.stringify(booking), toText);
}
