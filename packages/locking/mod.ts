/**
 * Locks, optimistic updates and optimistic transactions, built on conditional writes. The HTTP
 * client and the embedded node both implement `lock()`, `update()` and `transact()` with them.
 *
 * @example
 * ```ts
 * import type { KeyValue, Lock } from "@dnd/api";
 * import { acquireLock } from "@dnd/locking";
 *
 * function lockReport(store: KeyValue, closing: AbortSignal): Promise<Lock> {
 *   return acquireLock({ key: "lock/report", store, closing }, { ttlMs: 30_000 });
 * }
 * ```
 *
 * @module
 */
export { runUpdate, type UpdateTarget } from "./compare_and_set.ts";
export { acquireLock, DEFAULT_LOCK_TTL_MS } from "./lock.ts";
export type { LockTarget } from "./lock_record.ts";
export { runTransact } from "./transact.ts";
