// Every member notices a change of the cluster, but only the node that was asked knows the caller.
import type { Socket } from "node:net";
import { bracketIpv6 } from "../addresses.ts";
import type { Core } from "../core/core.ts";

/** The caller of an embedded node's methods. */
export const EMBEDDED_CALLER = "this process";

/** Describes a remote caller. Call it before the operation, since a closed socket has no address. */
export function callerOf({ remoteAddress, remotePort }: Socket): string {
  return remoteAddress === undefined
    ? "an unknown address"
    : `${bracketIpv6(remoteAddress)}:${remotePort}`;
}

/** Records a destructive change of the cluster in the log and in the events. */
export function recordChange({ logger, events }: Core, change: string, caller: string): void {
  const message = `${change}, on a request from ${caller}`;
  logger.info({ caller }, message);
  events.record("info", message);
}
