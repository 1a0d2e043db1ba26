// After an accidental flush or prefix delete, an operator has to find its source, and a backup from
// before it. The coordinator therefore logs its start, which even a crash leaves behind, and
// reports its end both in the log and as an event.
import type { Socket } from "node:net";
import { formatHostPort } from "@dnd/gossip";
import type { FlushRecord } from "@dnd/resp";
import type { Core } from "./core.ts";
import { describePrefix } from "./redaction.ts";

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

/** Logs the start of a bulk delete. The caller must end the record. */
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
