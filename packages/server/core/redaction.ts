// A key can be a credential, such as a session id, and more people can read a log than the data.
//
// Errors name their key for the client's sake, and often reach the log as mere text: inside another
// error, in a stack trace, or relayed by a peer. So keys are removed from the text, on its way into
// the log. Messages put a key or a prefix in double quotes, and whatever is quoted counts as a key
// unless it is known to be something else.
import { createHash } from "node:crypto";
import { isError } from "@dnd/api";
import { ownerOf } from "@dnd/protocol";
import type { Logger } from "../options.ts";

/** A JSON string that stands apart from the text around it. */
const QUOTED = /(?<![^\s(])"(?:[^"\\]|\\.)*"(?![^\s:;,.)])/g;

/** From the first quote to the last, or to the end if there is only one. */
const OUTERMOST_QUOTED = /".*"|".*/s;

/** Introduces a name that the operator has chosen. */
const NAME_LABEL = /\b(?:cluster|group|zone) $/;

/** A Redis database, and a first word, unless it ends the key. Mixed case suggests a random id. */
const NAMESPACE = /^(?:redis\/\d{1,2}\/)?(?:(?:[a-z_.-]{1,16}|[A-Z_.-]{1,16})[:/])?(?=.)/s;

const HASH_DIGITS = 8;

/** Other properties, such as the operands of an assertion, may hold a key without quotes. */
const ERROR_PROPERTIES = ["name", "code", "errno", "syscall", "status", "outcome", "errors"];

/** Guards against a cycle of causes. */
const MAX_DEPTH = 8;

/**
 * Returns a logger that redacts keys at the default levels. The others are left alone, because each
 * rejected request would pay for the redaction of a line that is then discarded.
 */
export function withRedactedKeys(logger: Logger): Logger {
  const redacting = (level: keyof Logger) => (fields: object, message?: string) =>
    logger[level](redactValue(fields, 0) as object, message && redactText(message));

  return {
    trace: (fields, message) => logger.trace(fields, message),
    debug: (fields, message) => logger.debug(fields, message),
    info: redacting("info"),
    warn: redacting("warn"),
    error: redacting("error"),
  };
}

function redactValue(value: unknown, depth: number): unknown {
  if (typeof value === "string") {
    return redactText(value);
  }
  if (typeof value !== "object" || value === null) {
    return value;
  }
  if (depth > MAX_DEPTH) {
    return undefined;
  }
  if (Array.isArray(value)) {
    return value.map((element) => redactValue(element, depth + 1));
  }

  const names = isError(value)
    ? ERROR_PROPERTIES.filter((name) => name in value)
    : Object.keys(value);
  const properties = Object.fromEntries(
    names.map((name) => [name, redactValue(Reflect.get(value, name), depth + 1)]),
  );
  if (!isError(value)) {
    return properties;
  }

  // The error is copied, because the client still gets the original.
  const copy = new Error(redactText(value.message), { cause: redactValue(value.cause, depth + 1) });
  return Object.assign(copy, properties, { stack: redactText(value.stack ?? "") });
}

function redactText(text: string): string {
  // If a key was not escaped, or its message was shortened, there is no telling where it ends.
  const hasStrayQuote = text.replace(QUOTED, "").includes('"');
  if (hasStrayQuote) {
    return text.replace(OUTERMOST_QUOTED, (quoted) => describeKey(unquote(quoted)));
  }

  return text.replace(QUOTED, (quoted, offset: number) =>
    NAME_LABEL.test(text.slice(0, offset)) ? quoted : describeKey(unquote(quoted)),
  );
}

function unquote(quoted: string): string {
  try {
    return JSON.parse(quoted) as string;
  } catch {
    // The text between the quotes was not escaped.
    return quoted.slice(1, -1);
  }
}

/** Returns the start of a key that may be logged, which can be empty. */
export function namespaceOf(key: string): string {
  return NAMESPACE.exec(key)?.[0] ?? "";
}

/** Shows a prefix in full if it is only the namespace of its keys. Any other may be a whole key. */
export function describePrefix(prefix: string): string {
  return namespaceOf(`${prefix}*`) === prefix ? `<${prefix}>` : describeKey(prefix);
}

function describeKey(storedKey: string): string {
  const key = ownerOf(storedKey);
  const hash = createHash("sha256").update(key).digest("hex").slice(0, HASH_DIGITS);
  return `<${namespaceOf(key)}#${hash}>`;
}
