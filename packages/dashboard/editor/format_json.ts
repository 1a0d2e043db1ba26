// These functions reformat JSON as text. A round trip through `JSON.parse` would round large
// numbers and drop duplicate property names, so saving an edit could silently change other fields.
const STRING_LITERAL = String.raw`"[^"\\]*(?:\\.[^"\\]*)*"`;

// Both patterns match whole strings first, so that nothing inside a string counts as syntax.
const STRING_OR_WHITESPACE = new RegExp(`(${STRING_LITERAL})|\\s+`, "g");
const STRING_OR_PUNCTUATION = new RegExp(`${STRING_LITERAL}|\\{\\}|\\[\\]|[{}[\\],:]`, "g");

const INDENT = "  ";

/** Removes the insignificant whitespace from valid JSON. */
export function compactJson(text: string): string {
  return text.replace(STRING_OR_WHITESPACE, "$1");
}

/** Indents valid JSON like `JSON.stringify(value, null, 2)`. */
export function formatJson(text: string): string {
  let depth = 0;
  const lineBreak = (): string => `\n${INDENT.repeat(depth)}`;

  return compactJson(text).replace(STRING_OR_PUNCTUATION, (token) => {
    switch (token) {
      case "{":
      case "[":
        depth++;
        return token + lineBreak();
      case "}":
      case "]":
        depth--;
        return lineBreak() + token;
      case ",":
        return token + lineBreak();
      case ":":
        return ": ";
      default:
        return token;
    }
  });
}
