import { DndError, invalidArgument, isWellFormed, MAX_KEY_BYTES } from "@dnd/api";

/** Query parameters. Those that are undefined are omitted. */
export type Query = Record<string, string | number | boolean | undefined>;

/** Builds the path for a key, percent-encoding everything except its slashes. */
export function keyPath(route: "/kv" | "/increment" | "/explain", key: string): string {
  if (key === "" || !isWellFormed(key)) {
    const message = `Invalid key ${JSON.stringify(key)}: expected well-formed text that is not empty`;
    throw new DndError("invalid-key", message);
  }
  // A proxy or an embedding server would refuse a very long URL with an error of its own.
  if (key.length > MAX_KEY_BYTES / 3 && new TextEncoder().encode(key).length > MAX_KEY_BYTES) {
    throw new DndError(
      "key-too-large",
      `Invalid key ${JSON.stringify(key.slice(0, 100))}: expected at most 2,048 bytes`,
    );
  }
  if (isUnsafeInPath(key)) {
    throw invalidArgument(`Cannot use the key ${JSON.stringify(key)} in the path of a URL`);
  }

  return `${route}/${key.split("/").map(percentEncode).join("/")}`;
}

/**
 * Checks whether a key has to be sent in a query or a batch, because a path might not arrive
 * intact. Even if they are percent-encoded, `fetch` removes `.` and `..` segments, and proxies
 * merge adjacent slashes and reject NUL.
 */
export function isUnsafeInPath(key: string): boolean {
  return /(^|\/)\.\.?(\/|$)|(^|\/)\//.test(key) || key.includes("\0");
}

/** Appends a query string to a path. */
export function withQuery(path: string, query: Query): string {
  const parameters = Object.entries(query)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}=${percentEncode(String(value))}`);

  return parameters.length === 0 ? path : `${path}?${parameters.join("&")}`;
}

function percentEncode(text: string): string {
  try {
    return encodeURIComponent(text);
  } catch (cause) {
    const message = `Cannot encode ${JSON.stringify(text)}: it contains an unpaired surrogate`;
    throw invalidArgument(message, cause);
  }
}
