// Lets `dnd import` read the response to `GET /kv?values=true`, which is one document, not lines.
import { hasInexactNumber, invalidArgument } from "@dnd/api";

/** No page is longer, so this bounds what is buffered of a document that never ends. */
const MAX_DOCUMENT_LENGTH = 128 * 1024 * 1024;

const PAGE_START = /^\s*\{\s*"(items|prefixes|cursor)"\s*:/;

/**
 * Replaces each page of a list with one line for each of its items, and passes other lines on. A
 * page may be on one line, or indented as by `jq`.
 *
 * @param onEnd is told whether the last page was followed by more
 */
export async function* expandListPages(
  lines: AsyncIterable<string>,
  onEnd: (isIncomplete: boolean) => void,
): AsyncGenerator<string, void> {
  let document = "";
  let isIncomplete = false;

  for await (const line of lines) {
    const isUnfinished = document === "" ? line.trimEnd() === "{" : line.trimEnd() !== "}";
    document += line;
    if (isUnfinished && document.length < MAX_DOCUMENT_LENGTH) {
      continue;
    }

    const page = parsePage(document);
    isIncomplete = page === undefined ? isIncomplete : page.cursor !== undefined;
    yield* page?.items.map((item) => JSON.stringify(item)) ?? [document];
    document = "";
  }

  if (document !== "") {
    throw invalidArgument("Cannot import: the input ends inside a JSON document");
  }
  onEnd(isIncomplete);
}

/** Returns undefined for anything else, which the node then imports or reports as invalid. */
function parsePage(text: string): { items: unknown[]; cursor?: unknown } | undefined {
  // A node sends a number that parsing would round as text, so such a page has been edited.
  if (!PAGE_START.test(text) || hasInexactNumber(text)) {
    return undefined;
  }

  try {
    const { items, cursor } = JSON.parse(text) as Record<string, unknown>;
    return Array.isArray(items) ? { items, cursor } : undefined;
  } catch {
    return undefined;
  }
}
