// The quoting rules of inline commands, which are those of `sdssplitargs` in Redis.

const SPACES = /[ \t-\r]*/y;

/** Unquoted text, and then either a separator or a quoted part that ends the word. */
const WORD =
  /([^ \t\r\n"']*)(?:(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\'|\\(?!'))*)')(?![^ \t-\r])|(?!["'])(?![^ \t\r\n]))/sy;

const ESCAPE = /\\(?:x([\da-fA-F]{2})|(.))/gs;
const CONTROL_CHARACTERS: Record<string, string> = {
  n: "\n",
  r: "\r",
  t: "\t",
  b: "\b",
  a: "\x07",
};

/**
 * Splits a line into words. In both, each character stands for one byte.
 *
 * @returns undefined if a quote is not closed, or if its word continues after it
 */
export function splitInline(line: string): string[] | undefined {
  const words: string[] = [];

  for (let at = skipSpaces(line, 0); at < line.length; at = skipSpaces(line, WORD.lastIndex)) {
    WORD.lastIndex = at;
    const match = WORD.exec(line);
    if (match === null) {
      return undefined;
    }

    const [, unquoted = "", doubleQuoted = "", singleQuoted = ""] = match;
    words.push(unquoted + unescape(doubleQuoted) + singleQuoted.replaceAll("\\'", "'"));
  }
  return words;
}

function skipSpaces(line: string, position: number): number {
  SPACES.lastIndex = position;
  SPACES.test(line);
  return SPACES.lastIndex;
}

function unescape(text: string): string {
  return text.replace(ESCAPE, (_, hex: string | undefined, character: string) =>
    hex === undefined
      ? (CONTROL_CHARACTERS[character] ?? character)
      : String.fromCharCode(Number.parseInt(hex, 16)),
  );
}
