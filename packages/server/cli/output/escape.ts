// Keys, values and the messages that quote them come from other people. Printed as they are, their
// control characters could move the cursor or forge a line, and their bidirectional controls could
// make one key look like another. They are printed as `\uXXXX` instead.
//
// Other invisible characters are kept, because emoji and several scripts need the joiners.

const CONTROLS = /[\p{Control}\p{Bidi_Control}\u2028\u2029]/gu;

/** JSON has a raw character below U+0020 only as whitespace, and these only inside its strings. */
const CONTROLS_IN_JSON = /[\u007f-\u009f\p{Bidi_Control}\u2028\u2029]/gu;

/** Escapes text that must stay on one line. */
export function escapeControls(text: string): string {
  return text.replace(CONTROLS, toEscapeSequence);
}

/** Like {@linkcode escapeControls}, but keeps line breaks and tabs. */
export function escapeLines(text: string): string {
  return text.replace(/(\r?\n|\t)|[^\r\n\t]+|\r/g, (part, whitespace?: string) => {
    return whitespace ?? escapeControls(part);
  });
}

/** Escapes JSON text. The result is JSON with the same value. */
export function escapeJson(json: string): string {
  return json.replace(CONTROLS_IN_JSON, toEscapeSequence);
}

/** Like `JSON.stringify`, with the escapes of {@linkcode escapeJson}. */
export function toEscapedJson(value: unknown): string {
  return escapeJson(JSON.stringify(value));
}

function toEscapeSequence(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
