import { type ConsistencyLevel, kindOf } from "@dnd/api";
import type { NodeContext } from "../peers/context.ts";
import { type Operation, valueBytesOf } from "./operation.ts";
import { needsQuorum } from "./quorum.ts";

/** From this size, a value may spend much of a timeout on a narrow link. */
const LONG_TRANSFER_BYTES = 64 * 1024;

/**
 * Whether an operation may send such a value to the replicas. An update and a read repair send the
 * stored value, whose size is known only if the local cache has its header.
 */
export function mayTransferLong(
  { map }: NodeContext,
  operation: Operation,
  r: ConsistencyLevel = "one",
): boolean {
  const sendsStoredValue = operation.op === "get" ? needsQuorum(r) : kindOf(operation) === "update";
  const stored = sendsStoredValue ? map.reader.peek(operation.key, "header")?.record : undefined;
  return Math.max(valueBytesOf(operation), stored?.size ?? 0) >= LONG_TRANSFER_BYTES;
}
