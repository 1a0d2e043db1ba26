// One write of the editor: how it is sent, and how its outcome is learned.
import { DndError, hasCode, type Preconditions, type WriteOutcome } from "@dnd/api";
import type { Client, WriteResult } from "@dnd/client";
import type { Content, Expiry, RawItem } from "./draft.ts";

/** A node starts the TTL and versions the write at slightly different times. */
const TTL_TOLERANCE_MS = 10_000;

/** A `touch` sends only the expiry. Its content is the value that it is expected to keep. */
export type Write = { key: string; precondition: Preconditions } & (
  { op: "put" | "touch"; content: Content; expiry: Expiry } | { op: "delete" }
);

type ValueWrite = Extract<Write, { op: "put" | "touch" }>;

export type WriteReport =
  /** `item` is the key after the write. Its times are estimates until the key is read again. */
  | { type: "stored"; item: RawItem | undefined; isDegraded: boolean }
  /** The precondition did not hold, and `item` is the key as it was read afterwards. */
  | { type: "conflict"; item: RawItem | undefined }
  | { type: "failed"; outcome: WriteOutcome; reason: string; lacksMajority: boolean };

/** Sends a write, and reports what has become of it. It never rejects. */
export async function sendWrite(client: Client, write: Write): Promise<WriteReport> {
  try {
    return await send(client, write);
  } catch (error) {
    const report = reportFailure(error as Error);
    if (report.outcome !== "not-applied" || !hasCode(error, "precondition-failed")) {
      return report;
    }

    return readItem(client, write.key).then((item) => ({ type: "conflict", item }), reportFailure);
  }
}

export function readItem(
  client: Client,
  key: string,
  signal?: AbortSignal,
): Promise<RawItem | undefined> {
  return client.entry(key, { raw: true, signal }) as Promise<RawItem | undefined>;
}

/** Whether a key is as a write would have left it. */
export function isResultOf(write: Write, item: RawItem | undefined): boolean {
  if (write.op === "delete" || item === undefined) {
    return write.op === "delete" && item === undefined;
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

async function send(client: Client, write: Write): Promise<WriteReport> {
  const { key, precondition } = write;
  if (write.op === "delete") {
    const { degraded } = await client.delete(key, precondition);
    return { type: "stored", item: undefined, isDegraded: degraded === true };
  }

  const result = await sendValue(client, write);
  if (result === undefined) {
    return { type: "conflict", item: undefined };
  }

  const { value, contentType } = write.content;
  const { version, degraded } = result;
  const modifiedAt = Date.now();
  const expiresAt = typeof write.expiry === "number" ? modifiedAt + write.expiry : result.expiresAt;
  const item = { key, version, value, contentType, size: value.length, modifiedAt, expiresAt };
  return { type: "stored", item, isDegraded: degraded === true };
}

/** Returns undefined if the write builds on a key that no longer exists. */
async function sendValue(
  client: Client,
  { op, key, precondition, content, expiry }: ValueWrite,
): Promise<(WriteResult & { expiresAt?: number }) | undefined> {
  const { value, contentType } = content;
  const ttlMs = typeof expiry === "number" ? expiry : undefined;
  if (op === "touch") {
    return client.touch(key, { ...precondition, ttlMs });
  }
  if (expiry !== "keep") {
    return client.put(key, value, { ...precondition, contentType, ttlMs });
  }

  // Use `put` unless there is an expiry time to keep, because `update` always needs a majority.
  const replaced = await readItem(client, key);
  if (replaced?.expiresAt === undefined) {
    return replaced && client.put(key, value, { ...precondition, contentType });
  }

  // With `update`, the node keeps the expiry time. A TTL computed here would depend on the
  // browser's clock. It takes no precondition, but it calls this function again if the key changes
  // before the write, so a check in here is as good as one.
  const replace = async () => {
    const current = await readItem(client, key);
    const { ifMatch = current?.version } = precondition;
    if (current === undefined || current.version !== ifMatch) {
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
