// Chooses the tag that makes a write safe to repeat. An update gets an idempotency key, and an
// unconditional write normally a timestamp, which needs neither consensus nor a majority.
//
// A node refuses a timestamp if the key has a newer write. The client can then send the write again
// without one, but only if it knows that no send was applied before that newer write. Over `fetch`
// it never knows that, because the runtime may have sent the request twice. An unconditional write
// therefore gets an idempotency key there, whose receipt tells the two cases apart.
//
// Such a write must still succeed without a majority, so it has a timestamp as a *spare* tag. That
// dates from before the first send, and so cannot undo an unconditional write that has followed it.
// It can undo an update, so a write that was sent with both tags counts as degraded.
import type { RepeatTag } from "@dnd/api";
import type { ClusterClock } from "../cluster_clock.ts";
import { allowsMinority, isLevelOne } from "../consistency.ts";
import type { Call, CallDescription } from "./call.ts";

/** A tag is undefined if the cluster's time is not known well enough. */
export interface Tags {
  tag: RepeatTag | undefined;
  spare: Call["spare"];
}

export function createTags(
  { kind, level, ttlMs }: CallDescription,
  { clock, mayResend }: { clock: ClusterClock; mayResend: boolean },
): Tags {
  if (kind === "write" && (!mayResend || isLevelOne(level))) {
    return { tag: clock.createTimestamp(ttlMs), spare: undefined };
  }

  const tag = clock.createIdempotencyKey();
  const needsSpare = tag !== undefined && kind === "write" && allowsMinority(level);
  return { tag, spare: needsSpare ? { tag: clock.createTimestamp(ttlMs) } : undefined };
}
