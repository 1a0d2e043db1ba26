// After an accidental flush, prefix delete or change of the cluster, an operator has to find its
// source, and perhaps a backup from before it. Only the node that was asked knows the caller, so
// that node records the operation both in its log and as an event.
import type { Socket } from "node:net";
import { formatHostPort } from "@dnd/gossip";
import type { FlushRecord } from "@dnd/resp";
import type { Core } from "../core/core.ts";
import { describePrefix } from "../core/redaction.ts";

/** The caller of an embedded node's methods. */
export const EMBEDDED_CALLER = "this process";

interface BulkDelete {
  /** The subject of a sentence, such as `FLUSHALL`. It must not vary with the input. */
  operation: string;
  prefixes: readonly string[];
  caller: string;
}

/** Returns a client's address. Call it early, because a closed socket may no longer have one. */
export function callerOf({ remoteAddress, remotePort }: Socket): string {
  return remoteAddress === undefined || remotePort === undefined
    ? "a disconnected client"
    : formatHostPort(remoteAddress, remotePort);
}

/** Records a destructive change of the cluster in the log and in the events. */
export function recordChange(
  { logger, events }: Core,
  change: string,
  caller: string,
  options?: { series: string },
): void {
  const message = `${change}, on a request from ${caller}`;
  logger.info({ caller }, message);
  events.record("info", message, options);
}

/** Logs the start of a bulk delete, which even a crash leaves behind. The record must be ended. */
export function startBulkDelete(
  { logger, events, map }: Core,
  { operation, prefixes, caller }: BulkDelete,
): FlushRecord {
  const subject = `${operation}${describeScope(prefixes)} from ${caller}`;
  const startedAt = new Date(map.clock.now()).toISOString();
  let deleted = 0;
  logger.info({ caller }, `${subject} started`);

  return {
    onDeleted: (count) => void (deleted += count),
    end(outcome) {
      // A delete that has failed may still have been applied, so the count is then a lower bound.
      const verb = outcome === "completed" ? "deleted" : "failed after deleting at least";
      const keys = deleted === 1 ? "1 key" : `${deleted} keys`;
      const message = `${subject} ${verb} ${keys}, starting at ${startedAt}`;
      const level = outcome === "completed" ? "info" : "warn";
      logger[level]({ caller, deleted, outcome }, message);
      events.record(level, message, { series: operation });
    },
  };
}

function describeScope([first, ...others]: readonly string[]): string {
  if (first === undefined) {
    return "";
  }
  const rest = others.length > 0 ? ` and ${others.length} more` : "";
  return ` of ${describePrefix(first)}${rest}`;
}
