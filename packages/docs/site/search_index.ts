// The full-text search of the manual. A reader rarely types the words of a heading, so a section
// need not have every word of the query. It ranks higher the more it has, and the rarer they are.
//
// That cannot find a name such as `dnd status` or `not-found`, whose words are among the most
// common of the manual. Names are therefore looked up, and their definitions come first.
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

/** These tell no section from another. That includes `dnd`, with which every alert begins. */
const STOP_WORDS = new Set(
  `a an and are be can dnd do does for from how i if in is it me my of on or should that the this to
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

/** Captures the receiver and the name in the heading of a method, such as `dnd.get()`. */
const METHOD_HEADING = /^(\w*)\.?\b(\w+)\(\)$/;

/** Captures the path in the heading of a route, up to its parameter: `GET /kv/{key}`. */
const ROUTE_HEADING = /^[A-Z]+ (\/[^{]+)/;

/** The heading of a command, an alert or a type: `dnd status`, `DndNodeDead`, `WriteResult`. */
const NAME_HEADING = /^(dnd .+|([A-Z][a-z]+){2,})$/;

/** The sections that define many names in a table, and the form of those names. */
const NAME_PATTERN_BY_HREF: Record<string, RegExp> = {
  "reference.md#options": /--[\w-]+/g,
  "reference.md#commands": /--[\w-]+/g,
  "reference.md#errors": /\w+(-\w+)+/g,
  "reference.md#metrics": /dnd_\w+/g,
};

/** One section of a page. The file `search.json` is an array of these. */
export interface SearchEntry {
  pageTitle: string;
  /** Relative to the root of the site. */
  href: string;
  title: string;
  text: string;
}

interface Name {
  pattern: RegExp;
  /** The section that defines the name. */
  entry: SearchEntry;
}

/** Returns the sections that match a query: those that it names, and then the best others. */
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
  const names = entries.flatMap((entry) =>
    namesOf(entry).map((name) => ({ pattern: toPattern(name), entry })),
  );

  return (query) => {
    const results = index.search(query, {
      tokenize: toQueryWords,
      processTerm: stemmer,
      boost: FIELD_BOOSTS,
      prefix: (term) => term.length > 2 && !STOP_WORDS.has(term),
      fuzzy: (term) => term.length >= MIN_FUZZY_LENGTH && 1,
    });

    const ranked = results
      .flatMap(({ id, score }) => {
        const entry = entryByHref.get(id as string);
        return entry === undefined ? [] : { entry, score: score * boostOf(entry, query) };
      })
      .sort((a, b) => b.score - a.score)
      .map(({ entry }) => entry);

    const named = [...sectionsNamedBy(query, names), ...commandsBegunBy(query, entries)];
    return [...new Set([...named, ...ranked])].slice(0, MAX_RESULTS);
  };
}

/** Returns the sections that define the names in a query, the earliest and longest name first. */
function sectionsNamedBy(query: string, names: readonly Name[]): SearchEntry[] {
  const text = normalizeNames(query.toLowerCase());

  return names
    .flatMap(({ pattern, entry }) => {
      const match = pattern.exec(text);
      return match === null ? [] : { entry, start: match.index, length: match[0].length };
    })
    .sort((a, b) => a.start - b.start || b.length - a.length)
    .map(({ entry }) => entry);
}

/** Returns the commands whose name a query has begun, as `dnd stat` does. */
function commandsBegunBy(query: string, entries: readonly SearchEntry[]): SearchEntry[] {
  const typed = query.trim().toLowerCase();
  return typed.startsWith("dnd ") ? entries.filter(({ title }) => title.startsWith(typed)) : [];
}

/** Writes `get()` and a lone `get` as `.get`, and adds the flag that a variable stands for. */
function normalizeNames(query: string): string {
  const text = query
    .replace(/(?<![\w.])\w+[<(]/g, ".$&")
    .replace(
      /\bdnd_(\w+)/g,
      (variable, name: string) => `${variable} --${name.replaceAll("_", "-")}`,
    );

  const keywords = toKeywords(query);
  return keywords.length === 1 ? `${text} .${keywords[0]}` : text;
}

/** Returns what a reader types for the things that a section defines. */
function namesOf({ href, title, text }: SearchEntry): string[] {
  const [, receiver, method] = METHOD_HEADING.exec(title) ?? [];
  if (method !== undefined) {
    // A reader may call the client anything.
    return [`${receiver}.${method}`, `.${method}`];
  }

  const [route, path] = ROUTE_HEADING.exec(title) ?? [];
  if (route !== undefined && path !== undefined) {
    return [route, path];
  }

  const tablePattern = NAME_PATTERN_BY_HREF[href];
  if (tablePattern !== undefined) {
    return text.match(tablePattern) ?? [];
  }
  return NAME_HEADING.test(title) ? [title] : [];
}

/** Matches a name unless it is a part of a longer word, as `/export` is of `import/export`. */
function toPattern(name: string): RegExp {
  const start = name.startsWith(".") ? "" : "(?<![a-z])";
  const end = name.endsWith("/") ? "" : "(?![\\w-])";
  return new RegExp(start + RegExp.escape(name.toLowerCase()) + end);
}

function toWords(text: string): string[] {
  return text.match(/[\p{L}\p{N}]+/gu) ?? [];
}

/** Makes a name such as `ttlMs` searchable as a whole, and by `ttl` or `ms`. */
function withNameParts(word: string): string[] {
  const parts = toKeywords(word.replace(/(?<=[a-z])(?=[A-Z])/g, " ").toLowerCase());
  return [...new Set([word.toLowerCase(), ...parts])];
}

/** Drops the filler of a question. */
function toKeywords(text: string): string[] {
  return toWords(text).filter((word) => !STOP_WORDS.has(word));
}

/** Rewords a query, and also joins neighbors, so that "back up" finds "backup". */
function toQueryWords(query: string): string[] {
  const reworded = REWORDINGS.reduce(
    (text, [pattern, replacement]) => text.replace(pattern, replacement),
    query.toLowerCase(),
  );
  const keywords = toKeywords(reworded);
  const compounds = keywords.slice(1).map((word, index) => `${keywords[index]}${word}`);
  return keywords.length > 0 ? [...keywords, ...compounds] : toWords(query.toLowerCase());
}

function boostOf({ href, title, text }: SearchEntry, query: string): number {
  const hasPhrase = `${title} ${text}`.toLowerCase().includes(query.trim().toLowerCase());
  return (hasPhrase ? PHRASE_BOOST : 1) * (REFERENCE_HREF.test(href) ? REFERENCE_BOOST : 1);
}
