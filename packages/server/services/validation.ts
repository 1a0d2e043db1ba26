import { checkJsonDepth } from "@dnd/protocol/value";
import type { z } from "zod";
import { apiError } from "./errors.ts";

/** Longer values are left out of error messages. */
const MAX_QUOTED_LENGTH = 80;
const MAX_LISTED_FIELDS = 5;

/** Far above the limit for values, so that a deep value fails only its own operation. */
const MAX_DOCUMENT_DEPTH = 200_000;

/** Otherwise zod describes every invalid element of an array, of which there may be millions. */
const STOP_AT_FIRST_ISSUE: z.core.ParseContextInternal<z.core.$ZodIssue> = { abortEarly: true };

/**
 * Validates untrusted input against a schema, and returns the parsed value.
 *
 * @throws {DndError} `invalid-argument`, naming the first invalid field
 */
export function validate<T>(schema: z.ZodType<T>, input: unknown): T {
  const result = schema.safeParse(input, STOP_AT_FIRST_ISSUE);
  if (result.success) {
    return result.data;
  }

  const [issue] = result.error.issues;
  const message = issue === undefined ? result.error.message : describeIssue(issue, input);
  throw apiError("invalid-argument", message);
}

/**
 * Parses untrusted JSON text.
 *
 * @throws {DndError} `invalid-json`
 */
export function parseJson(text: string): unknown {
  try {
    checkJsonDepth(text, MAX_DOCUMENT_DEPTH);
    return JSON.parse(text);
  } catch (error) {
    throw apiError("invalid-json", `Invalid JSON: ${(error as Error).message}`);
  }
}

function describeIssue(issue: z.core.$ZodIssue, input: unknown): string {
  if (issue.code === "unrecognized_keys") {
    const names = issue.keys
      .slice(0, MAX_LISTED_FIELDS)
      .map((name) => JSON.stringify(name.slice(0, MAX_QUOTED_LENGTH)));
    return `Unknown field ${names.join(", ")}`;
  }

  const field = issue.path.length === 0 ? "input" : issue.path.join(".");
  const quotedValue = quoteShortScalar(valueAtPath(input, issue.path));
  const subject = quotedValue === undefined ? field : `${field} ${quotedValue}`;
  const reason = issue.message.replace(/^Invalid input: /, "");
  return `Invalid ${subject}: ${reason}`;
}

function valueAtPath(input: unknown, path: readonly PropertyKey[]): unknown {
  let value = input;
  for (const property of path) {
    value = (value as Record<PropertyKey, unknown> | undefined)?.[property];
  }
  return value;
}

function quoteShortScalar(value: unknown): string | undefined {
  if (value === undefined || typeof value === "object") {
    return undefined;
  }

  const quoted = JSON.stringify(value);
  return quoted.length <= MAX_QUOTED_LENGTH ? quoted : undefined;
}
