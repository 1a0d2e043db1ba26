import type { Item, Synced } from "@dnd/api";

/** A key was written or deleted, or has expired. */
export interface KeyEvent {
  type: "put" | "delete" | "expire";
  id: string;
  item: Item;
  /** The whole version, which orders the events of a key. Clients do not see it. */
  storedVersion: string;
  /** The value of a put. The change feed includes small values only. */
  value?: Uint8Array | undefined;
}

/** The watcher may have missed changes, and should list its keys again. */
export interface ResetEvent {
  type: "reset";
  id: string;
  reason: string;
}

export type WatchEvent = KeyEvent | ResetEvent | Synced;
