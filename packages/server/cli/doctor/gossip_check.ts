// Checks a node's peer port, and its clock, with a SWIM ping.
import type { HostPort } from "@dnd/gossip";
import { DatagramError } from "@dnd/protocol";
import { MAX_CLOCK_SKEW_MS } from "../../core/membership/member_log.ts";
import { ping } from "../../core/membership/ping.ts";
import {
  CHECK_TIMEOUT_MS,
  type CheckOptions,
  type CheckResult,
  failed,
  passed,
  UNSUPPORTED_VERSION,
} from "./check.ts";

/** Returns the result of the UDP check and, if that passes, of the clock check. */
export async function checkGossip(target: HostPort, options: CheckOptions): Promise<CheckResult[]> {
  try {
    const { response, rttMs } = await ping(target, { ...options, timeoutMs: CHECK_TIMEOUT_MS });
    const { ack } = response;
    if (ack === undefined) {
      return [failed("UDP", "The node responded, but did not acknowledge the ping")];
    }

    // The node read its clock about half a round trip ago.
    const skewMs = Math.round(ack.timeMs + rttMs / 2 - Date.now());
    const detail = `The node acknowledged a ping in ${rttMs.toFixed(1)} ms`;
    return [passed("UDP", detail), checkClockSkew(skewMs)];
  } catch (error) {
    return [failed("UDP", describeFailure(error))];
  }
}

function describeFailure(error: unknown): string {
  if (!(error instanceof DatagramError)) {
    return "No response. Open the port for UDP in the firewalls of both machines";
  }
  if (error.code === "unsupported-version") {
    return UNSUPPORTED_VERSION;
  }
  return error.message;
}

/** @param skewMs how far the node's clock is ahead of this machine's; negative if it is behind */
function checkClockSkew(skewMs: number): CheckResult {
  const direction = skewMs < 0 ? "behind" : "ahead of";
  const detail = `The node is ${Math.abs(skewMs)} ms ${direction} this machine`;
  return Math.abs(skewMs) < MAX_CLOCK_SKEW_MS
    ? passed("clock", detail)
    : failed("clock", `${detail}. Synchronise both with NTP`);
}
