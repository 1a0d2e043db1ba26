// Books a room unless another booking overlaps. A booking includes its start, but not its end.
import type { Client } from "@dnd/client";
import { key } from "./keys.ts";

export type Booking = { id: string; room: string; startMs: number; endMs: number };

export async function book(dnd: Client, booking: Booking): Promise<boolean> {
  const { id, room, startMs, endMs } = booking;
  if (startMs >= endMs) {
    throw new RangeError("A booking must end after its start");
  }
  return dnd.transact(async (tx) => {
    await tx.get(key("guards", room));

    // Bookings never overlap, so only the last one that starts before `endMs` matters.
    const range = { prefix: key("bookings", room, ""), end: key("bookings", room, endMs) };
    const [last] = await Array.fromAsync(
      dnd.entries<Booking>({ ...range, reverse: true, limit: 1, values: true, r: "quorum" }),
    );
    if (last !== undefined && last.value.endMs > startMs) {
      return last.value.id === id; // A repeated call finds its own booking.
    }
    tx.put(key("bookings", room, startMs), booking);
    tx.increment(key("guards", room));
    return true;
  });
}
