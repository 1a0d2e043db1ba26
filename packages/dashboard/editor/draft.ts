// A draft is all that the user has entered for a key. No control writes anything by itself: it
// changes the draft, and only Save stores that.
import {
  classifyText,
  findJsonError,
  isJsonType,
  type Item,
  JSON_TYPE,
  parseDuration,
  TEXT_TYPE,
} from "@dnd/api";
import {
  allowsUtf8,
  type EditableText,
  fromEditableText,
  toEditableText,
} from "./editable_text.ts";

/** A value with its media type. */
export interface Content {
  value: Uint8Array<ArrayBuffer>;
  contentType: string;
}

/** An item whose value is the stored bytes. */
export type RawItem = Item & Content;

/** `keep` leaves the expiry time as it is. A number is a new TTL in milliseconds. */
export type Expiry = "keep" | "never" | number;

export interface Draft {
  key: string;
  /** The media type of the text. If it is empty, the text is JSON if it looks like that. */
  contentType: string;
  body: EditableText;
  /** Replaces the value, instead of the text. */
  file: (Content & { name: string }) | undefined;
  /** A duration, or `never`. If it is empty, the expiry time stays as it is. */
  ttl: string;
}

/** Returns the draft of a key that does not exist. */
export function blankDraft(key: string): Draft {
  const body = { kind: "text", text: "", layout: { lineEnding: "\n", isCompact: true } } as const;
  return { key, contentType: "", body, file: undefined, ttl: "" };
}

/** Returns the draft that changes nothing. */
export function draftOf({ key, value, contentType }: RawItem): Draft {
  const body = toEditableText(value, contentType);
  return { key, contentType, body, file: undefined, ttl: "" };
}

export function hasSameContent(a: Draft, b: Draft): boolean {
  return a.file === b.file && a.contentType === b.contentType && textOf(a) === textOf(b);
}

export function isSameDraft(a: Draft, b: Draft): boolean {
  return a.key === b.key && expiryOf(a) === expiryOf(b) && hasSameContent(a, b);
}

/** Carries over to `onto` whatever the user has changed since the draft was `since`. */
export function rebase(draft: Draft, { since, onto }: { since: Draft; onto: Draft }): Draft {
  const isRetyped = textOf(draft) !== textOf(since) || draft.contentType !== since.contentType;
  const { body, contentType } = isRetyped ? draft : onto;

  return {
    key: onto.key,
    contentType,
    body,
    file: draft.file === since.file ? onto.file : draft.file,
    ttl: draft.ttl === since.ttl ? onto.ttl : draft.ttl,
  };
}

/** Returns undefined if the TTL is malformed. */
export function expiryOf(draft: Draft): Expiry | undefined {
  const ttl = draft.ttl.trim();
  if (ttl === "" || ttl === "never") {
    return ttl || "keep";
  }
  // Require a unit. Otherwise a "30" that was meant as days would remove the key within a minute.
  return /\d$/.test(ttl) ? undefined : parseDuration(ttl);
}

/** Returns the media type that a save stores. */
export function typeOf(draft: Draft): string {
  return draft.file?.contentType ?? (draft.contentType.trim() || inferType(textOf(draft) ?? ""));
}

/** JSON with a typo is still JSON. As text, it would be stored without a word. */
function inferType(text: string): string {
  return classifyText(text) === "text" ? TEXT_TYPE : JSON_TYPE;
}

/** Returns the file or the text. Returns undefined for a read-only value without a file. */
export function contentOf(draft: Draft): Content | undefined {
  const { file, body } = draft;
  if (file !== undefined || body.kind === "read-only") {
    return file;
  }

  const contentType = typeOf(draft);
  const layout = { ...body.layout, isCompact: body.layout.isCompact && isJsonType(contentType) };
  return { value: fromEditableText(body.text, layout), contentType };
}

/** Says why the changes to `original` cannot be stored as they were entered, if that is so. */
export function findProblem(draft: Draft, original: Draft): string | undefined {
  if (expiryOf(draft) === undefined) {
    return `Invalid TTL "${draft.ttl}": enter a duration such as 90s, 15m, 1h30m or 7d, or "never".`;
  }

  const text = textOf(draft);
  if (draft.file !== undefined || text === undefined || hasSameContent(draft, original)) {
    return undefined;
  }

  const contentType = typeOf(draft);
  if (!text.isWellFormed()) {
    return "The text has half of a Unicode character, which UTF-8 cannot store. Remove it.";
  }
  if (!allowsUtf8(contentType)) {
    return `Typed text is stored as UTF-8, so its type cannot be ${contentType}.`;
  }

  const jsonError = isJsonType(contentType) ? findJsonError(text) : undefined;
  return jsonError && `Invalid JSON: ${jsonError}. To store it as text, enter the type text/plain.`;
}

function textOf({ body }: Draft): string | undefined {
  return body.kind === "text" ? body.text : undefined;
}
