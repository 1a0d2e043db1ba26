// Which requests on one key may be in flight together. auto_batcher.ts keeps the others in order.
import { isReadOnly } from "@dnd/api";
import type { TimeLimit } from "../time_limit.ts";

/**
 * What a request does with a key. Requests with the same access overlap, unless that is `write`.
 * Transactions that only add to a busy key must reach a node together to share a round, and bulk
 * loads rely on having several batches in flight.
 */
export type Access = "read" | "write" | "increment" | "batch";

/** The place of a transaction or an explicit batch in the queue of one of its keys. */
export interface Place {
  access: Access;
  /** Is called when no earlier call on the key is in the way, and may be called again. */
  onTurn: () => void;
}

/** A transaction or an explicit batch. */
export interface OrderedRequest {
  kind: "transaction" | "batch";
  operations: readonly { op: string; key: string }[];
  limit: TimeLimit;
}

export function accessByKey({ kind, operations }: OrderedRequest): Map<string, Access> {
  const accesses = new Map<string, Access>();
  for (const operation of operations) {
    const { op, key } = operation;
    const earlier = accesses.get(key);
    if (isReadOnly(operation)) {
      accesses.set(key, earlier === "batch" ? earlier : combine(earlier, "read"));
    } else if (kind === "batch") {
      accesses.set(key, "batch");
    } else {
      accesses.set(key, combine(earlier, op === "increment" ? op : "write"));
    }
  }
  return accesses;
}

export function combine(earlier: Access | undefined, access: Access): Access {
  return (earlier ?? access) === access ? access : "write";
}

export function mayOverlap(earlier: Access | undefined, access: Access): boolean {
  return earlier === undefined || combine(earlier, access) !== "write";
}
