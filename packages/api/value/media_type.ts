// Media types follow RFC 9110, section 8.3.1, restricted to ASCII. A stored type is returned in a
// Content-Type header, where other characters are either illegal or decoded inconsistently.
import { DndError } from "../errors.ts";

export const JSON_TYPE = "application/json";
export const TEXT_TYPE = "text/plain; charset=utf-8";
export const BINARY_TYPE = "application/octet-stream";

const MAX_LENGTH = 256;
const TOKEN = String.raw`[\w!#$&^.+-]+`;
const PARAMETER_TOKEN = "[\\w!#$%&'*+.^`|~-]+";
const QUOTED_TEXT = String.raw`(?:[\t !#-\[\]-~]|\\[\t -~])*`;
const PARAMETER = String.raw`[ \t]*;[ \t]*(${PARAMETER_TOKEN})=(?:(${PARAMETER_TOKEN})|"(${QUOTED_TEXT})")`;
const PARAMETERS = new RegExp(PARAMETER, "g");
/** Also matches quoted strings, so that a semicolon inside one is not taken for a separator. */
const EMPTY_PARAMETERS = new RegExp(String.raw`("${QUOTED_TEXT}")|[ \t]*;[ \t]*(?=;|$)`, "g");
const MEDIA_TYPE = new RegExp(`^${TOKEN}/${TOKEN}(?:${PARAMETER})*$`);

/** Whether a media type is `application/json` or `text/json`, or has the suffix `+json`. */
export function isJsonType(contentType: string): boolean {
  const essence = essenceOf(contentType);
  return essence === JSON_TYPE || essence === "text/json" || essence.endsWith("+json");
}

/** Whether a media type is `text/*` in UTF-8 (the default) or its subset ASCII. */
export function isTextType(contentType: string): boolean {
  const isText = essenceOf(contentType).startsWith("text/");
  return isText && /^(utf-?8|us-ascii)$/i.test(charsetOf(contentType));
}

/** Whether a media type is the default of `curl -d`, which the HTTP API interprets as JSON. */
export function isFormType(contentType: string): boolean {
  return essenceOf(contentType) === "application/x-www-form-urlencoded";
}

/**
 * The media type that readers see for a stored entry, always valid as a header. An absent type
 * means JSON. A malformed one, which only a merge can introduce, means opaque bytes.
 */
export function contentTypeOf({
  contentType = JSON_TYPE,
}: {
  contentType?: string | undefined;
}): string {
  return isMediaType(contentType) ? contentType : BINARY_TYPE;
}

/**
 * Returns the media type under which a new value is stored. It has no empty parameters, as in
 * `application/json;`, which are valid but which many parsers refuse.
 *
 * @throws {DndError} `unsupported-media-type`
 */
export function toStoredType(declared: string): string {
  const invalidType = (remedy: string) => {
    const shown = JSON.stringify(String(declared).slice(0, MAX_LENGTH));
    return new DndError("unsupported-media-type", `Cannot store the type ${shown}: ${remedy}`);
  };

  const isShortText = typeof declared === "string" && declared.length <= MAX_LENGTH;
  const contentType = isShortText ? declared.replace(EMPTY_PARAMETERS, "$1") : "";
  if (!isMediaType(contentType)) {
    throw invalidType(
      `use a media type like text/plain, in at most ${MAX_LENGTH} ASCII characters`,
    );
  }
  if (isJsonType(contentType) && !/^utf-?8$/i.test(charsetOf(contentType))) {
    throw invalidType("JSON must be encoded in UTF-8");
  }
  return contentType;
}

function isMediaType(text: unknown): boolean {
  return typeof text === "string" && text.length <= MAX_LENGTH && MEDIA_TYPE.test(text);
}

/** The type and subtype in lower case, without parameters. */
function essenceOf(contentType: string): string {
  const end = contentType.indexOf(";");
  return (end === -1 ? contentType : contentType.slice(0, end)).trim().toLowerCase();
}

function charsetOf(contentType: string): string {
  if (!contentType.includes(";")) {
    return "utf-8";
  }

  // The pattern takes quadratic time on a long run of spaces, so the input is truncated. No valid
  // media type is longer than `MAX_LENGTH`.
  const parameters = contentType.slice(0, MAX_LENGTH).matchAll(PARAMETERS);
  for (const [, name = "", token, quoted = ""] of parameters) {
    if (name.toLowerCase() === "charset") {
      return token ?? quoted;
    }
  }
  return "utf-8";
}
