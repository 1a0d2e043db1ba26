// The preconditions of GET and HEAD, in the order of RFC 9110, section 13.2.2.
//
// Koa's `fresh` is not used, because it follows the rules for a cache: it ignores `If-None-Match`
// beside `Cache-Control: no-cache`, which `fetch` adds to every conditional request.
//
// `If-Modified-Since` is ignored. A date has whole seconds, so a 304 could hide a newer version.
import type { IncomingHttpHeaders } from "node:http";
import type { Item } from "@dnd/api";

/** Decides whether a read of an existing key gets its value, a 304 or a 412. */
export function evaluateReadPreconditions(
  headers: IncomingHttpHeaders,
  { version, modifiedAt }: Pick<Item, "version" | "modifiedAt">,
): "passed" | "not-modified" | "failed" {
  const { "if-match": ifMatch, "if-none-match": ifNoneMatch } = headers;
  // As for a write, a weak tag matches too.
  const matches = (etags: string) => etags === "*" || etags.includes(`"${version}"`);

  const hasChanged =
    ifMatch === undefined ? isAfter(modifiedAt, headers["if-unmodified-since"]) : !matches(ifMatch);
  if (hasChanged) {
    return "failed";
  }
  return ifNoneMatch !== undefined && matches(ifNoneMatch) ? "not-modified" : "passed";
}

/** Returns false for an absent or invalid date, which a server must ignore. */
function isAfter(timeMs: number, httpDate: string | undefined): boolean {
  if (httpDate === undefined) {
    return false;
  }
  // The asctime format names no zone, and would be read as local time.
  const dateMs = Date.parse(httpDate.endsWith("GMT") ? httpDate : `${httpDate} GMT`);
  return timeMs >= dateMs + 1000;
}
