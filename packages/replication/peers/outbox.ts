// How messages leave for one peer.
//
// Lookups, writes and votes each have a queue, whose batch becomes one RPC. The queues of *small*
// messages share the moment at which their batches start, so their RPCs leave in one frame, on one
// lasting connection (rpc/stream_client.ts). Their replies come back independently, so a lookup
// never waits for an fsync. *Large* values and bulk work get connections of their own.
//
// A queue has one RPC in flight, and the messages that arrive meanwhile form the next. An RPC costs
// several times as much as a message, so sending sooner would make a busy node slower. To a distant
// peer, where the wait would be a round trip, each queue sends up to four.
import { Linger } from "@dnd/async";

/** The options of a queue, and of the RPCs that it sends. */
export interface LaneOptions {
  readonly isSmall: boolean;
  readonly linger: Linger;
  readonly transitMs: () => number | undefined;
}

export type Outbox = Readonly<Record<"small" | "large", LaneOptions>>;

/** @param transitMs returns the round trip to the peer, if it is distant */
export function createOutbox(transitMs: () => number | undefined): Outbox {
  return {
    small: { isSmall: true, linger: new Linger(), transitMs },
    large: { isSmall: false, linger: new Linger(), transitMs },
  };
}
