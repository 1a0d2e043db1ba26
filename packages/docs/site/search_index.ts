// The full-text search of the manual. A reader rarely types the words of a heading, so a section
// need not have every word of the query. It ranks higher the more it has, and the rarer they are.
import MiniSearch from "minisearch";
import { stemmer } from "stemmer";

const MAX_RESULTS = 20;
const FIELD_BOOSTS = { title: 3, pageTitle: 1, text: 1 };

/** Ranks a section higher if it has the query verbatim, such as a flag or an error message. */
const PHRASE_BOOST = 2;

/** The reference mentions everything, and would otherwise hide the pages that explain it. */
const REFERENCE_BOOST = 0.4;
const REFERENCE_HREF = /^(api\/|reference\.md)/;

/** A shorter word is too similar to others to be taken for their misspelling. */
const MIN_FUZZY_LENGTH = 6;

const STOP_WORDS = new Set(
  `a an and are be can do does for from how i if in is it me my of on or should that the this to
  we what when where which why will with you`.split(/\s+/),
);

/** Everyday wording, and what to search for instead, in the terms of the manual. */
const REWORDINGS: [RegExp, string][] = [
  [/\bset(ting)? up\b/g, ""],
  [/\b(ttl|expire|expiry|expiration)\b/g, "$& time live"],
  [/\b(https|ssl)\b/g, "tls"],
  [/\b(password|login)\b/g, "$& token authentication"],
  [/\b(cas|compare.and.(swap|set))\b/g, "conditional writes"],
  [/\b(is down|died|crashed)\b/g, "$& dead"],
];

/** Captures the receiver and the name of `dnd.get("key")`, `dnd.get`, `get()` or `get`. */
const CALL_PATTERN = /^(?:(\w*)\.)?(\w+)\s*(?:[<(].*)?$/;

/** One section of a page. The file `search.json` is an array of these. */
export interface SearchEntry {
  pageTitle: string;
  /** Relative to the root of the site. */
  href: string;
  title: string;
  text: string;
}

/** Returns the sections that match a query: the methods that it names, and then the best others. */
export type Search = (query: string) => SearchEntry[];

export function createSearch(entries: readonly SearchEntry[]): Search {
  const entryByHref = new Map(entries.map((entry) => [entry.href, entry]));
  const index = new MiniSearch<SearchEntry>({
    idField: "href",
    fields: Object.keys(FIELD_BOOSTS),
    // The word itself is indexed too, because a half-typed word may be longer than its stem.
    tokenize: (text) => toWords(text).flatMap(withNameParts),
    processTerm: (word) => [...new Set([word, stemmer(word)])],
  });
  index.addAll(entries);

  return (query) => {
    const results = index.search(query, {
      tokenize: toQueryWords,
      processTerm: stemmer,
      boost: FIELD_BOOSTS,
      prefix: (term) => term.length > 2,
      fuzzy: (term) => term.length >= MIN_FUZZY_LENGTH && 1,
    });

    const ranked = results
      .flatMap(({ id, score }) => {
        const entry = entryByHref.get(id as string);
        return entry === undefined ? [] : { entry, score: score * boostOf(entry, query) };
      })
      .sort((a, b) => b.score - a.score)
      .map(({ entry }) => entry);

    return [...new Set([...methodsNamedBy(query, entries), ...ranked])].slice(0, MAX_RESULTS);
  };
}

/**
 * Returns the sections whose heading is the method in the query. Ranking cannot find them, because
 * names such as `get` are among the most common words of the manual.
 */
function methodsNamedBy(query: string, entries: readonly SearchEntry[]): SearchEntry[] {
  const [, receiver, name] = CALL_PATTERN.exec(query.trim().toLowerCase()) ?? [];
  if (name === undefined) {
    return [];
  }

  // A reader may call the client anything, so the receiver only decides the order.
  const methods = entries.filter(({ title }) => `.${title.toLowerCase()}`.endsWith(`.${name}()`));
  const exact = methods.filter(({ title }) => title.toLowerCase() === `${receiver}.${name}()`);
  return [...exact, ...methods];
}

function toWords(text: string): string[] {
  return text.match(/[\p{L}\p{N}]+/gu) ?? [];
}

/** Makes a name such as `ttlMs` searchable as a whole, and by `ttl` or `ms`. */
function withNameParts(word: string): string[] {
  const parts = word.split(/(?<=[a-z])(?=[A-Z])/);
  return [...new Set([word, ...parts])].map((each) => each.toLowerCase());
}

/** Drops the filler of a question, and also joins neighbors, so that "back up" finds "backup". */
function toQueryWords(query: string): string[] {
  const reworded = REWORDINGS.reduce(
    (text, [pattern, replacement]) => text.replace(pattern, replacement),
    query.toLowerCase(),
  );
  const keywords = toWords(reworded).filter((word) => !STOP_WORDS.has(word));
  const compounds = keywords.slice(1).map((word, index) => `${keywords[index]}${word}`);
  return keywords.length > 0 ? [...keywords, ...compounds] : toWords(query.toLowerCase());
}

function boostOf({ href, title, text }: SearchEntry, query: string): number {
  const hasPhrase = `${title} ${text}`.toLowerCase().includes(query.trim().toLowerCase());
  return (hasPhrase ? PHRASE_BOOST : 1) * (REFERENCE_HREF.test(href) ? REFERENCE_BOOST : 1);
}
