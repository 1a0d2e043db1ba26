// What the commands need from the server that runs them. Keys here are those of the store, which
// include the prefix of their database (see keys.ts).

import type {
  Changed,
  ChangeFunction,
  FoundKey,
  KeysChangeFunction,
  LikelyEffect,
  StoredValue,
} from "@dnd/api";
import type { Stopwatch } from "@dnd/async";
import type { SlotMap } from "./cluster/slot_map.ts";

export type { Changed, ChangeFunction, FoundKey, KeysChangeFunction, LikelyEffect, StoredValue };

/** What is known of a value without its bytes. */
export interface ValueHeader extends Omit<StoredValue, "value"> {
  /** In bytes. */
  size: number | undefined;
}

export interface KeyScan {
  prefix: string;
  /** 0 for the first page, and otherwise the `next` of the previous one. */
  position: number;
  /** About how many keys the page should have. */
  count: number;
}

export interface ScanPage {
  keys: string[];
  /** A positive safe integer, valid on any node at any time. Absent on the last page. */
  next?: number | undefined;
}

export interface FullScan {
  prefix: string;
  /** The store may leave out the keys that do not contain this text. */
  substring: string;
}

export interface KeySelection {
  prefix: string;
  /** Keys to leave out. */
  except: ReadonlySet<string>;
  /** Only the keys of these partitions. Default: all. */
  partitions?: ReadonlySet<number> | undefined;
}

export interface KeyCount {
  keyCount: number;
  /** How many of the keys have an expiry time. */
  expiringCount: number;
}

/** The commands on whose behalf an operation runs, for a store that queues operations. */
export interface Requester {
  /** The same object for all operations of a connection, so that connections can take turns. */
  connection?: object | undefined;
  /** When the oldest of the commands reached the server, by `performance.now()`. */
  receivedAt?: number | undefined;
  /** Call this whenever the operation leaves a queue. */
  recordStart(): void;
  /** Call this when a change has to wait behind this many others of its key. */
  recordQueuePosition?(position: number): void;
  /** Call this when a change starts over, because it has conflicted with another node's. */
  recordConflict?(): void;
  /** Call this when the operation begins to wait for a transaction that holds a key. */
  recordIntentWait?(key: string, ended: Promise<unknown>): void;
  /** Call this with the size of the value that the operation has sent, read or changed. */
  recordValue?(bytes: number): void;
  /** Whether nobody waits for a read any more. It may then be skipped, and find nothing. */
  isAbandoned?: (() => boolean) | undefined;
}

/** The flush that deletes a prefix. */
export interface Flush extends Pick<Requester, "receivedAt"> {
  /** Keys to leave alone. Default: none. */
  except?: ReadonlySet<string> | undefined;
  /** Call this before deleting each page of keys. If it throws, stop, and reject with its error. */
  beforePage?: (() => void) | undefined;
  /** Whether the client may have given up. The flush goes on, but should spare newer keys then. */
  hasHungUp?: (() => boolean) | undefined;
  /** When the earlier commands of its connection had ended, by `performance.now()`. */
  startedAt?: number | undefined;
  /** Call this with the number of keys that each step has deleted. */
  onDeleted: (count: number) => void;
}

/** What a store may use to run a change more cheaply. It is free to ignore them. */
export interface ChangeHints {
  requester?: Requester | undefined;
  likelyEffect?: LikelyEffect | undefined;
  /** The size of the arguments that the change may store. */
  inputBytes?: number | undefined;
}

/** What a read needs of a value: its header, that with its content type, or also its bytes. */
export type ReadDetail = "header" | "type" | "value";

export interface ReadOptions {
  detail: ReadDetail;
  requester?: Requester | undefined;
  /** Aborts when nobody waits for the read any more. */
  signal?: AbortSignal | undefined;
  /** Call this with the size of the values before loading them. If it throws, reject with that. */
  beforeLoad?: ((bytes: number) => void) | undefined;
}

/** What one call of `getAll` or `modifyAll` may have. */
export interface TransactionLimits {
  maxKeys: number;
  /** The size of the new values. */
  maxWrittenBytes: number;
  /** The size of the current values. */
  maxLoadedBytes: number;
}

/**
 * The store behind a connection. Methods reject with a `DndError`, whose `outcome` is reported.
 * Once a `signal` has aborted, they read no further page, and reject with its reason.
 */
export interface Keyspace {
  /** The longest key, in UTF-8 bytes. */
  readonly maxKeyBytes: number;
  /** The largest value, in bytes. */
  readonly maxValueBytes: number;
  /**
   * Beyond these or any other limit, `getAll` and `modifyAll` reject with `value-too-large`. The
   * client gets its message, which should name the limit and end with the advice to use fewer keys.
   */
  readonly transactionLimits: TransactionLimits;
  /**
   * Whether `get`, `put` and `delete` keep working in outages in which `modify` fails. Commands
   * then avoid `modify` and transactions where they can: DEL uses `delete`, MSET is not atomic, and
   * a pipeline is not combined into one change. Default: false.
   */
  readonly isAlwaysWritable?: boolean;
  /** The time by which values expire, in Unix milliseconds. */
  now(): number;
  get(key: string, requester?: Requester): Promise<StoredValue | undefined>;
  /** A cheaper `get` for commands such as EXISTS and TYPE. Default: they use `get`. */
  getHeader?(
    key: string,
    options: { includeType: boolean; requester?: Requester },
  ): Promise<ValueHeader | undefined>;
  /**
   * Stores a value without reading the key. It expires after `ttlMs`, or at its `expiresAt`, which
   * may have passed. At most one of the two is set.
   */
  put(key: string, value: StoredValue, ttlMs?: number, requester?: Requester): Promise<unknown>;
  /** Deletes a key, and resolves to whether it existed. That need not be atomic with the delete. */
  delete(key: string, requester?: Requester): Promise<boolean>;
  /** Applies a change atomically and at most once, and resolves to its result. */
  modify<T>(key: string, change: ChangeFunction<T>, hints?: ChangeHints): Promise<T>;
  /**
   * Reads distinct keys as of one moment. Each write gives a key a new version, and so does a
   * delete, unless the key was absent or had expired. WATCH compares these versions.
   */
  getAll(
    keys: readonly string[],
    options: ReadOptions,
  ): Promise<FoundKey<StoredValue | ValueHeader>[]>;
  /** Like `modify`, for distinct keys. It changes all of them or none. */
  modifyAll<T>(
    keys: readonly string[],
    change: KeysChangeFunction<T>,
    hints?: ChangeHints,
  ): Promise<T>;
  /** Lists a page of keys. A key that exists throughout a scan is on one of its pages. */
  scan(request: KeyScan, signal?: AbortSignal): Promise<ScanPage>;
  /** Lists all pages of keys. Like the two methods below, it is long work, and may be paced. */
  scanAll(request: FullScan, signal?: AbortSignal): AsyncIterable<string[]>;
  /** Deletes the keys with a prefix. Even a failure is reported only once no delete is running. */
  deletePrefix(prefix: string, flush: Flush): Promise<void>;
  /** Counts the selected keys. */
  count(selection: KeySelection, signal?: AbortSignal): Promise<KeyCount>;
}

/**
 * What a password permits, as prefixes of the store's keys. The prefix `""` covers every key.
 *
 * Within one list, no prefix may start with another. A list must also be short: the cursor of SCAN
 * is the scan position multiplied by the number of prefixes, and must be a safe integer.
 */
export interface Permissions {
  read: readonly string[];
  /** Empty for a read-only password. The keys must also be readable. */
  write: readonly string[];
  /** SLOWLOG needs the prefix `""` here. Default: none. */
  admin?: readonly string[];
}

/**
 * How a command ended: `unsupported` if it is not implemented, `redirected` for MOVED, and `error`
 * for any other error.
 */
export type CommandStatus = "ok" | "error" | "redirected" | "unsupported";

/** How a command has competed for a key. */
export interface Contention {
  key: string;
  /** How many changes were ahead of it on this node. */
  queuePosition: number;
  /** The time that it has lost to the changes of other nodes. */
  conflictMs: number;
}

/** How a command has waited for the transactions that hold its keys. */
export interface IntentWait {
  /** The first such key. */
  key: string;
  stopwatch: Stopwatch;
}

export interface CommandReport {
  /** The lowercase name of the command. For an unsupported one, it may be the client's input. */
  name: string;
  status: CommandStatus;
  /** The name of the connection, from CLIENT SETNAME or HELLO. */
  clientName?: string | undefined;
  /** For EVAL and its variants: returns the SHA-1 of the script, which it may have to compute. */
  scriptSha?: (() => string | undefined) | undefined;
  durationMs: number;
  /** The part of the duration until its first key, or its contended key, started for good. */
  queuedMs: number;
  /** The size of the values of its keys. A collection counts as a whole. */
  sizeBytes: number;
  /** Set if it has competed with other changes of one of its keys. */
  contention?: Contention | undefined;
  intentWait?: IntentWait | undefined;
  /** The keys that it has used. Any `kind` but `read` may change them. */
  accesses: readonly { keys: readonly string[]; kind: string }[];
  /**
   * What the keyspace has thrown, if anything, or an error with the code `unavailable` for
   * CLUSTERDOWN. Anything but a `DndError` means a defect.
   */
  failure?: unknown;
  /** Whether the command was only queued. Its outcome is then part of the report of EXEC. */
  isQueued?: boolean;
}

/** A request that has exceeded a limit. Many applications hide the error that they get. */
export interface Refusal {
  /**
   * `capacity` is the server's memory, `execution` the time or memory of a script or a transaction,
   * and `argument` the range of an argument, such as a TTL.
   */
  limit: "key-size" | "value-size" | "request-size" | "capacity" | "execution" | "argument";
  /** The error reply. It contains no key and no value. */
  message: string;
}

/**
 * What a node has to tell Redis Cluster clients. `masterLostAt` is the `performance.now()` at which
 * its map has last lost a master. While it is `down`, it withholds its map, and refuses commands on
 * keys with CLUSTERDOWN and the reason.
 */
export type ClusterState =
  | { status: "up"; map: SlotMap; masterLostAt?: number | undefined }
  | { status: "down"; map: SlotMap; reason: string };

/** The server's record of a running FLUSHDB, FLUSHALL or SCRIPT FLUSH. */
export interface FlushRecord {
  /** Adds to the number of deleted keys. */
  onDeleted: (count: number) => void;
  /** Called exactly once, also after a failure. */
  end(outcome: "completed" | "failed"): void;
}

/** An operation that has taken long, through this or any other interface of the server. */
export interface SlowLogEntry {
  id: number;
  /** When it ended, in Unix milliseconds. */
  timeMs: number;
  durationMs: number;
  /** The interface, such as `redis` or `http`. */
  api: string;
  command: string;
  key?: string | undefined;
  /** The address of the client. */
  client: string;
  /** The name of a Redis connection. */
  clientName?: string | undefined;
  /** The SHA-1 of the script that the command has run. */
  scriptSha?: string | undefined;
}

/** The server's record of slow operations. */
export interface SlowLog {
  /** How many entries it keeps. */
  readonly maxLength: number;
  /** Operations that take this long are recorded. `Infinity` if none are. */
  readonly thresholdMs: number;
  /** Newest first. */
  entries(): readonly SlowLogEntry[];
  reset(): void;
}

/** The server's side of one connection. */
export interface Host {
  readonly keyspace: Keyspace;
  /** The version of the server, for `INFO`. */
  readonly version: string;
  /** Whether the data survives a restart, for `CONFIG GET appendonly`. Default: false. */
  readonly isPersistent?: boolean;
  /** Whether the keyspace refuses everything for now. Its errors become LOADING. Default: false. */
  readonly isLoading?: boolean;
  /**
   * EXPIRE, PEXPIRE and a relative GETEX change nothing if they would extend a key's life by less
   * than this many milliseconds, and by less than 5% of the new TTL. Conditions, transactions and
   * scripts are exempt. Default: every renewal is applied.
   */
  readonly renewalSlackMs?: number | undefined;
  /** Whether clients connect with TLS, for `CLUSTER SHARDS`. Default: false. */
  readonly usesTls?: boolean;
  /** What SLOWLOG shows. Default: it is always empty. */
  readonly slowLog?: SlowLog;
  /** Makes this a Redis Cluster node. It is called for every command. Default: standalone. */
  readonly clusterState?: (() => ClusterState) | undefined;
  /**
   * Returns what a password permits, or undefined if it is not valid. It is called for every
   * command, and `password` is undefined before `AUTH`. A server that requires no password returns
   * permissions in that case too.
   */
  authenticate(password: string | undefined): Permissions | undefined;
  /** Called once for each command, for metrics and logs. */
  onCommand(report: CommandReport): void;
  /** Called when a flush starts, with the prefixes that it empties. SCRIPT FLUSH gives none. */
  recordFlush?(command: string, prefixes: readonly string[]): FlushRecord;
  /** Called for each refusal, unless it is reported as the `failure` of a command. */
  onRefusal?(refusal: Refusal): void;
}

/**
 * Asks for memory that a command holds until its reply has been sent.
 *
 * @returns false if there is none, in which case the command fails without effect
 */
export type Reserve = (bytes: number) => boolean;
