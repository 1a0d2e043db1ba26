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
 * const keyspace: Keyspace = {
 *   maxKeyBytes: 2048,
 *   maxValueBytes: 1024,
 *   now: Date.now,
 *   get: async (key) => values.get(key),
 *   put: async (key, value) => void values.set(key, value),
 *   delete: async (key) => values.delete(key),
 *   async deletePrefix(prefix, { except, beforePage }) {
 *     beforePage?.();
 *     for (const key of keysOf(prefix).filter((each) => !except?.has(each))) {
 *       values.delete(key);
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
 *     if (next === null) {
 *       values.delete(key);
 *     } else if (next !== undefined) {
 *       values.set(key, next);
 *     }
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
export { Connection, type ConnectionOptions, type MemoryLease } from "./connection.ts";
export { Session } from "./session.ts";
