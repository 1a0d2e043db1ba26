import { checkKeyText, invalidArgument } from "@dnd/api";

/** Query parameters. Those that are undefined are omitted. */
export type Query = Record<string, string | number | boolean | undefined>;

/** Builds the path for a key, percent-encoding everything except its slashes. */
export function keyPath(route: string, key: string): string {
  // A proxy or an embedding server would refuse a very long URL with an error of its own.
  checkKeyText(key);
  if (isUnsafeInPath(key)) {
    throw invalidArgument(`Cannot use the key ${JSON.stringify(key)} in the path of a URL`);
  }

  return `${route}/${percentEncode(key).replaceAll("%2F", "/")}`;
}

/**
 * Checks whether a key has to be sent in a query or a batch, because a path might not arrive
 * intact. Even if they are percent-encoded, `fetch` removes `.` and `..` segments, and proxies
 * merge adjacent slashes and reject NUL.
 */
export function isUnsafeInPath(key: string): boolean {
  // Leave a key of another type to `keyPath`, which refuses it with a clear error.
  return typeof key === "string" && /(^|\/)\.\.?(\/|$)|(^|\/)\/|\0/.test(key);
}

/** Appends a query string to a path. */
export function withQuery(path: string, query: Query): string {
  let queryString = "";
  for (const name in query) {
    const value = query[name];
    if (value !== undefined) {
      queryString += `${queryString === "" ? "?" : "&"}${name}=${percentEncode(String(value))}`;
    }
  }
  return path + queryString;
}

function percentEncode(text: string): string {
  try {
    return encodeURIComponent(text);
  } catch (cause) {
    const message = `Cannot encode ${JSON.stringify(text)}: it contains an unpaired surrogate`;
    throw invalidArgument(message, cause);
  }
}
