// The checks that idempotency keys and timestamps share. Both make a write safe to repeat, the
// former through receipts (paxos/receipts.ts), and the latter by fixing its version
// (new_entries.ts).
import {
  DndError,
  invalidArgument,
  kindOf,
  MAX_TAG_AGE_MS,
  MAX_TAG_LEAD_MS,
  type RepeatTag,
  UUID_V7_PATTERN,
} from "@dnd/api";

const MAX_QUOTED_LENGTH = 80;

type Tagged = Parameters<typeof kindOf>[0] & RepeatTag;

/** @throws {DndError} `invalid-argument` if a tag is malformed, or does not suit its operation */
export function checkTag(operation: Tagged): void {
  const { idempotencyKey, timestamp } = operation;
  if (idempotencyKey !== undefined && !UUID_V7_PATTERN.test(idempotencyKey)) {
    const quoted = JSON.stringify(idempotencyKey).slice(0, MAX_QUOTED_LENGTH);
    throw invalidArgument(`Invalid idempotency key ${quoted}: generate a new UUID of version 7`);
  }
  if (timestamp === undefined) {
    return;
  }

  if (!Number.isSafeInteger(timestamp) || timestamp < 0) {
    const expected = "whole microseconds since the Unix epoch";
    throw invalidArgument(`Invalid timestamp ${timestamp}: expected ${expected}`);
  }
  if (kindOf(operation) !== "write") {
    throw invalidArgument(
      "Cannot combine a timestamp with a precondition or an idempotency key: " +
        "use only an idempotency key for such a write",
    );
  }
}

/** @param leadMs how far the tag's time is ahead of the cluster's */
export function outOfWindowError(
  key: string,
  tag: "idempotency key" | "timestamp",
  leadMs: number,
): DndError {
  const [direction, limitMs] =
    leadMs > 0 ? ["ahead of", MAX_TAG_LEAD_MS] : ["behind", MAX_TAG_AGE_MS];
  const unit = tag === "timestamp" ? ", in microseconds" : "";
  return outdatedError(
    key,
    `its ${tag} is ${Math.ceil(Math.abs(leadMs) / 1000)} s ${direction} the cluster's time, and ` +
      `the limit is ${limitMs / 1000} s. Correct the client's clock, or take the time from the ` +
      `header Dnd-Time${unit}. If the write was sent before, it may have been applied then`,
  );
}

export function outdatedError(key: string, reason: string): DndError {
  return new DndError("outdated", `Cannot write ${JSON.stringify(key)}: ${reason}`);
}
