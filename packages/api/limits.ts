/** The size limit of a key, in bytes of UTF-8. */
export const MAX_KEY_BYTES = 2048;

/** The timeout that a node applies to a call that sets none, in milliseconds. */
export const DEFAULT_TIMEOUT_MS = 10_000;
