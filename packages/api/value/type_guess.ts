// The command line and the dashboard take a value without a media type. JSON with a typo must not
// be stored as text there, because the applications that read it would get a string.
import { findJsonError, scanJson } from "./json.ts";

/** Matches what can precede a document: comments, and the single quote that cmd.exe passes on. */
const PREAMBLE_PATTERN = /^\s*(\/\/.*\n\s*|\/\*[^]*?\*\/\s*){0,100}'?/;

/** Matches a template such as `{{name}}`, or one word in brackets, such as `[redacted]`. */
const PLACEHOLDER_PATTERN = /^(\{\{\s*[^\s"]|(\[[\w.:-]+\]|\{[\w.-]+\})$)/;

/** Matches the start of an object or an array with a proper string, or a string that never ends. */
const UNMISTAKABLE_PATTERN = /^([\s[]*[[{]\s*"|"[^"]*$)/;

/** Tells whether typed text is JSON, is meant as JSON but malformed, or is plain text. */
export function classifyText(text: string): "json" | "malformed-json" | "text" {
  if (findJsonError(text) === undefined) {
    // A commit hash such as `12e3456` is no number, because parsers would read it as infinite.
    return Math.abs(Number(text)) === Infinity ? "text" : "json";
  }

  if (isJsonLines(text) || PLACEHOLDER_PATTERN.test(text.trim())) {
    return "text";
  }

  const body = text.replace(PREAMBLE_PATTERN, "");
  return UNMISTAKABLE_PATTERN.test(body) || isInBrackets(body.replace(/\s\/\/.*/g, ""))
    ? "malformed-json"
    : "text";
}

function isJsonLines(text: string): boolean {
  const firstLines = text.trim().split(/\n\s*/, 2);
  return firstLines.length === 2 && firstLines.every((line) => findJsonError(line) === undefined);
}

/** Whether the text opens a bracket, and has no word outside, as `[INFO] started` has. */
function isInBrackets(text: string): boolean {
  let hasWordOutside = false;
  scanJson(text, (start, end, depth) => {
    hasWordOutside ||= depth <= 0 && /[^,;'\]}]/.test(text.slice(start, end));
  });
  return /^[[{]/.test(text) && !hasWordOutside;
}
