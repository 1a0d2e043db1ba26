// One write of the editor: how it is sent, and how its outcome is learned.
import { DndError, hasCode, type Preconditions, versionTime, type WriteOutcome } from "@dnd/api";
import type { Client, ReadOptions, WriteResult } from "@dnd/client";
import type { Content, Expiry, RawItem } from "./draft.ts";

/** A node starts the TTL and versions the write at slightly different times. */
const TTL_TOLERANCE_MS = 10_000;

/** What a write requires of its key, and how that is checked. */
export interface Terms {
  precondition: Preconditions;
  /** Whether a read may check the precondition if there is no majority. That is not atomic. */
  mayDegrade: boolean;
}

/** A `touch` changes only the expiry of whatever value it finds, so it ignores the precondition. */
export type Write = Terms & { key: string } & (
    | { op: "put"; content: Content; expiry: Expiry }
    | { op: "touch"; expiry: Expiry }
    | { op: "delete" }
  );

type Put = Extract<Write, { op: "put" }>;
type ValueResult = WriteResult & { expiresAt?: number };

export type WriteReport =
  /** `item` is the key after the write. Its expiry time is an estimate until the next read. */
  | { type: "stored"; item: RawItem | undefined; isDegraded: boolean }
  /** The precondition did not hold, and `item` is the key as it was read then. */
  | { type: "conflict"; item: RawItem | undefined }
  | { type: "failed"; outcome: WriteOutcome; reason: string; lacksMajority: boolean };

/** Sends a write, and reports what has become of it. It never rejects. */
export async function sendWrite(client: Client, write: Write): Promise<WriteReport> {
  try {
    return await send(client, write);
  } catch (error) {
    const report = reportFailure(error as Error);
    if (report.outcome !== "not-applied" || !hasCode(error, "precondition-failed", "conflict")) {
      return report;
    }

    return readItem(client, write.key).then((item) => ({ type: "conflict", item }), reportFailure);
  }
}

export function readItem(
  client: Client,
  key: string,
  options?: ReadOptions,
): Promise<RawItem | undefined> {
  return client.entry(key, { ...options, raw: true }) as Promise<RawItem | undefined>;
}

/** Whether a key is as a write would have left it. */
export function isResultOf(write: Write, item: RawItem | undefined): boolean {
  if (write.op === "delete" || item === undefined) {
    return write.op === "delete" && item === undefined;
  }

  if (write.op === "touch") {
    return hasExpiry(item, write.expiry);
  }

  const { value, contentType } = write.content;
  return (
    item.key === write.key &&
    item.contentType === contentType &&
    hasExpiry(item, write.expiry) &&
    item.value.length === value.length &&
    item.value.every((byte, index) => byte === value[index])
  );
}

/** Returns the TTL that a key had at its last write. Both times are from the cluster's clock. */
export function lifetimeOf({ modifiedAt, expiresAt }: RawItem): "never" | number {
  return expiresAt === undefined ? "never" : Math.max(1000, expiresAt - modifiedAt);
}

function hasExpiry(item: RawItem, expiry: Expiry): boolean {
  const lifetime = lifetimeOf(item);
  if (typeof expiry === "number" && typeof lifetime === "number") {
    return Math.abs(lifetime - expiry) < TTL_TOLERANCE_MS;
  }
  return expiry === "keep" || expiry === lifetime;
}

function holds({ ifMatch, ifNoneMatch }: Preconditions, item: RawItem | undefined): boolean {
  if (ifNoneMatch !== undefined) {
    return item === undefined;
  }
  return item !== undefined && (ifMatch === "*" || ifMatch === item.version);
}

async function send(client: Client, write: Write): Promise<WriteReport> {
  const { key, precondition } = write;

  // Read first. A browser may resend a request unnoticed, so any write that meets an outage has an
  // unknown outcome. If this read meets it instead, the write is certain not to be stored.
  const { current, hasMajority } = await readBeforeWrite(client, write);
  if (write.op !== "touch" && !holds(precondition, current)) {
    return { type: "conflict", item: current };
  }

  const condition = hasMajority ? precondition : {};
  if (write.op === "delete") {
    const { degraded } = await client.delete(key, condition);
    return { type: "stored", item: undefined, isDegraded: degraded === true };
  }

  const ttlMs = typeof write.expiry === "number" ? write.expiry : undefined;
  if (write.op === "touch" && hasMajority) {
    if ((await client.touch(key, { ttlMs })) === undefined) {
      return { type: "conflict", item: undefined };
    }
    // A touch does not return the value. If this read fails, the next poll corrects the older one.
    const item = await readItem(client, key).catch(() => current);
    return { type: "stored", item, isDegraded: false };
  }

  // A touch needs a majority. Without one, write back the value that was just read.
  const content = write.op === "put" ? write.content : current;
  if (content === undefined) {
    return { type: "conflict", item: undefined };
  }

  const { value, contentType } = content;
  const result: ValueResult = await (write.op === "put" && write.expiry === "keep"
    ? replaceValue(client, write)
    : client.put(key, value, { ...condition, contentType, ttlMs }));

  const { version, degraded } = result;
  const modifiedAt = Math.floor(versionTime(version));
  const expiresAt = ttlMs === undefined ? result.expiresAt : modifiedAt + ttlMs;
  const item = { key, version, value, contentType, size: value.length, modifiedAt, expiresAt };
  return { type: "stored", item, isDegraded: degraded === true };
}

/** Asks a majority first, which may have returned while the user was asked to do without one. */
async function readBeforeWrite(
  client: Client,
  { key, mayDegrade }: Write,
): Promise<{ current: RawItem | undefined; hasMajority: boolean }> {
  try {
    return { current: await readItem(client, key, { r: "quorum" }), hasMajority: true };
  } catch (error) {
    if (!mayDegrade || !hasCode(error, "quorum-unavailable")) {
      throw error;
    }
    const current = await readItem(client, key, { r: "prefer-quorum" });
    return { current, hasMajority: current !== undefined && current.degraded !== true };
  }
}

/** Has the node keep the expiry time. A TTL computed here would depend on the browser's clock. */
function replaceValue(
  client: Client,
  { key, precondition, content: { value, contentType } }: Put,
): Promise<ValueResult> {
  // `update` takes no precondition, but it calls this function again if the key changes before the
  // write, so a check in here is as good as one.
  const replace = async () => {
    if (!holds(precondition, await readItem(client, key, { r: "quorum" }))) {
      throw new DndError("precondition-failed", "The key has changed");
    }
    return value;
  };
  return client.update(key, replace, { raw: true, contentType });
}

function reportFailure(error: Error): WriteReport & { type: "failed" } {
  // Only the error of a write has an outcome. Any other has come before the write was sent.
  const outcome = (error instanceof DndError ? error.outcome : undefined) ?? "not-applied";
  const lacksMajority = hasCode(error, "quorum-unavailable");
  return { type: "failed", outcome, reason: error.message, lacksMajority };
}
