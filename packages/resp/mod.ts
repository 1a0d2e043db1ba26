/**
 * The Redis protocol (RESP2 and RESP3) as a front end for a key-value store. A
 * {@linkcode Connection} serves a socket, and its {@linkcode Session} translates the commands into
 * operations on the {@linkcode Keyspace} that the server provides.
 *
 * @example
 * ```ts
 * import { type Keyspace, Session, type StoredValue } from "@dnd/resp";
 *
 * // A store in memory, which ignores expiry.
 * const values = new Map<string, StoredValue>();
 * const keysOf = (prefix: string) => [...values.keys()].filter((key) => key.startsWith(prefix));
 * const versions = new Map<string, string>();
 * const find = (key: string) => ({ current: values.get(key), version: versions.get(key) ?? "" });
 * function store(key: string, next: StoredValue | null | undefined): void {
 *   if (next === null) {
 *     values.delete(key);
 *   } else if (next !== undefined) {
 *     values.set(key, next);
 *   }
 *   if (next !== undefined) {
 *     versions.set(key, crypto.randomUUID());
 *   }
 * }
 *
 * const keyspace: Keyspace = {
 *   maxKeyBytes: 2048,
 *   maxValueBytes: 1024,
 *   transactionLimits: { maxKeys: 1000, maxWrittenBytes: 2 ** 20, maxLoadedBytes: 2 ** 20 },
 *   now: Date.now,
 *   get: async (key) => values.get(key),
 *   put: async (key, value) => store(key, value),
 *   async delete(key) {
 *     const existed = values.has(key);
 *     store(key, null);
 *     return existed;
 *   },
 *   async deletePrefix(prefix, { except, beforePage }) {
 *     beforePage?.();
 *     for (const key of keysOf(prefix).filter((each) => !except?.has(each))) {
 *       store(key, null);
 *     }
 *   },
 *   scan: async ({ prefix }) => ({ keys: keysOf(prefix) }),
 *   async *scanAll({ prefix }) {
 *     yield keysOf(prefix);
 *   },
 *   async count({ prefix, except }) {
 *     const keyCount = keysOf(prefix).filter((key) => !except.has(key)).length;
 *     return { keyCount, expiringCount: 0 };
 *   },
 *   async modify(key, change) {
 *     const { next, result } = change(values.get(key), Date.now());
 *     store(key, next);
 *     return result;
 *   },
 *   getAll: async (keys) => keys.map(find),
 *   async modifyAll(keys, change) {
 *     const { changes, result } = change(keys.map(find), Date.now());
 *     changes.forEach(({ next }, key) => store(key, next));
 *     return result;
 *   },
 * };
 *
 * const session = new Session({
 *   keyspace,
 *   version: "1.0.0",
 *   authenticate: () => ({ read: [""], write: [""] }),
 *   onCommand: () => {},
 * });
 * const reply = await session.execute([Buffer.from("INCR"), Buffer.from("visits")], () => true);
 * console.log(Buffer.concat(reply).toString()); // ":1\r\n"
 * ```
 *
 * @module
 */
export type {
  ChangeFunction,
  ChangeHints,
  Changed,
  ClusterState,
  CommandReport,
  CommandStatus,
  FlushRecord,
  FoundKey,
  KeysChangeFunction,
  ReadDetail,
  ReadOptions,
  TransactionLimits,
  Flush,
  FullScan,
  Host,
  KeyCount,
  Keyspace,
  Requester,
  Permissions,
  Refusal,
  Reserve,
  ScanPage,
  KeyScan,
  KeySelection,
  SlowLog,
  SlowLogEntry,
  StoredValue,
  ValueHeader,
} from "./host.ts";
export { buildSlotMap, type ClusterNode, hasLostMaster, type SlotMap } from "./cluster/slot_map.ts";
export type { CommandSpec } from "./commands/command.ts";
export { SUPPORTED_COMMANDS } from "./commands/table.ts";
export { Connection, type ConnectionOptions } from "./connection.ts";
export { Session } from "./session/session.ts";
export type { MemoryLease } from "./window.ts";
