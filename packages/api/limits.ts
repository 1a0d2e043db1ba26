/** The size limit of a key, in bytes of UTF-8. */
export const MAX_KEY_BYTES = 2048;
