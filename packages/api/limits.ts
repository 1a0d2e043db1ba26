/** The size limit of a key, in bytes of UTF-8. */
export const MAX_KEY_BYTES = 2048;

/** The timeout that a node applies to a call that sets none, in milliseconds. */
export const DEFAULT_TIMEOUT_MS = 10_000;

/**
 * How long after a timeout a node may take to respond, in milliseconds. In that time, an aborted
 * operation can fail with a more precise error, such as how many replicas have stored a write.
 */
export const DEADLINE_GRACE_MS = 250;

/** How often a node sends a heartbeat to a watcher, in milliseconds. */
export const WATCH_HEARTBEAT_INTERVAL_MS = 15_000;

/** The default time limit in milliseconds for a step of long work, which busy nodes may delay. */
export const PACED_TIMEOUT_MS = 30_000;

/** The `Priority` header (RFC 9218) that gives a batch of deletes the priority `paced`. */
export const PACED_PRIORITY = "u=7";

/** Ends the message of a call that has timed out during a transfer, which does not extend it. */
export const TIMEOUT_ADVICE = "Large values or a slow link need a longer timeout";

/** The request header that makes each get of a batch fail if its value has more bytes. */
export const MAX_VALUE_BYTES_HEADER = "Dnd-Max-Value-Bytes";

/**
 * A watcher that sends this `Accept` header also gets frequent *pulses*: blocks without an event,
 * whose fields give the milliseconds until the next one, and say if the node lacks a majority.
 */
export const WATCH_PULSE = {
  accept: "text/event-stream; pulse=true",
  minIntervalMs: 400,
  intervalField: "pulse",
  cutOffField: "cut-off",
} as const;
