import { setImmediate } from "node:timers/promises";
import { BUCKETS_PER_PARTITION, hashKey } from "@dnd/api";
import type {
  Changed,
  ChangeFunction,
  ChangeHints,
  ClusterState,
  CommandReport,
  Flush,
  FoundKey,
  FullScan,
  KeysChangeFunction,
  ReadOptions,
  TransactionLimits,
  Host,
  KeyCount,
  Keyspace,
  Permissions,
  Refusal,
  Reserve,
  ScanPage,
  KeyScan,
  KeySelection,
  StoredValue,
} from "./host.ts";
import { Session } from "./session/session.ts";

/** A store in memory, with a clock that stands still. */
export class MemoryKeyspace implements Keyspace {
  readonly maxKeyBytes = 2048;
  readonly maxValueBytes = 10_000;
  readonly transactionLimits: TransactionLimits = {
    maxKeys: 20_000,
    maxWrittenBytes: 1_000_000,
    maxLoadedBytes: 10_000_000,
  };
  readonly values: Map<string, StoredValue> = new Map();
  /** Each operation so far, as in `put redis/0/a`. */
  readonly operations: string[] = [];
  readonly #versions = new Map<string, number>();
  time = 1_000_000;
  isAlwaysWritable = false;
  lastHints: ChangeHints | undefined;
  /** Runs before each operation. It may delay it, or throw to fail it. */
  intercept: (operation: string) => unknown = () => setImmediate();

  now(): number {
    return this.time;
  }

  async get(key: string): Promise<StoredValue | undefined> {
    await this.#begin(`get ${key}`);
    return this.#live(key);
  }

  async put(key: string, content: StoredValue, ttlMs?: number): Promise<void> {
    await this.#begin(`put ${key}`);
    this.#store(key, { ...content, expiresAt: ttlMs ? this.time + ttlMs : content.expiresAt });
  }

  async delete(key: string): Promise<boolean> {
    await this.#begin(`delete ${key}`);
    const existed = this.#live(key) !== undefined;
    this.#apply(key, { next: null });
    return existed;
  }

  async modify<T>(key: string, change: ChangeFunction<T>, hints?: ChangeHints): Promise<T> {
    this.lastHints = hints;
    await this.#begin(`modify ${key}`);
    // A consensus round that has lost a race evaluates the change again.
    change(undefined, this.time);
    const changed = change(this.#live(key), this.time);
    this.#apply(key, changed);
    return changed.result;
  }

  async getAll(keys: readonly string[], { beforeLoad }: ReadOptions): Promise<FoundKey[]> {
    await this.#begin(`getAll ${keys.join(" ")}`);
    const found = keys.map((key) => this.#find(key));
    beforeLoad?.(found.reduce((sum, { current }) => sum + (current?.value.length ?? 0), 0));
    return found;
  }

  async modifyAll<T>(
    keys: readonly string[],
    change: KeysChangeFunction<T>,
    hints?: ChangeHints,
  ): Promise<T> {
    this.lastHints = hints;
    await this.#begin(`modifyAll ${keys.join(" ")}`);
    change(
      keys.map(() => ({ current: undefined, version: "stale" })),
      this.time,
    );
    const { changes, result } = change(
      keys.map((key) => this.#find(key)),
      this.time,
    );
    changes.forEach((each, key) => this.#apply(key, each));
    return result;
  }

  async scan({ prefix }: Pick<KeyScan, "prefix">): Promise<ScanPage> {
    await this.#begin(`scan ${prefix}`);
    const keys = [...this.values.keys()].filter((key) => key.startsWith(prefix) && this.#live(key));
    return { keys: keys.sort() };
  }

  async *scanAll({ prefix, substring }: FullScan): AsyncGenerator<string[], void> {
    yield (await this.scan({ prefix })).keys.filter((key) => key.includes(substring));
  }

  async deletePrefix(prefix: string, { except, beforePage, onDeleted }: Flush): Promise<void> {
    const { keys } = await this.scan({ prefix });
    for (const key of keys.filter((each) => except?.has(each) !== true)) {
      beforePage?.();
      onDeleted(Number(await this.delete(key)));
    }
  }

  async count({ prefix, except, partitions }: KeySelection): Promise<KeyCount> {
    const keys = (await this.scan({ prefix })).keys
      .filter((key) => !except.has(key))
      .filter((key) => partitions?.has(Math.floor(hashKey(key) / BUCKETS_PER_PARTITION)) ?? true);
    const expiring = keys.filter((key) => this.#live(key)?.expiresAt !== undefined);
    return { keyCount: keys.length, expiringCount: expiring.length };
  }

  #find(key: string): FoundKey {
    return { current: this.#live(key), version: String(this.#versions.get(key) ?? "") };
  }

  #apply(key: string, { next, leavesTombstone }: Omit<Changed<unknown>, "result">): void {
    if (next) {
      this.#store(key, next);
    } else if (next === null) {
      if (this.#live(key) !== undefined || leavesTombstone === true) {
        this.#versions.set(key, (this.#versions.get(key) ?? 0) + 1);
      }
      this.values.delete(key);
    }
  }

  async #begin(operation: string): Promise<void> {
    this.operations.push(operation);
    await this.intercept(operation);
  }

  #store(key: string, content: StoredValue): void {
    const { value, contentType, expiresAt } = content;
    this.values.set(key, { value, contentType, expiresAt });
    this.#versions.set(key, (this.#versions.get(key) ?? 0) + 1);
  }

  #live(key: string): StoredValue | undefined {
    const stored = this.values.get(key);
    return (stored?.expiresAt ?? Infinity) > this.time ? stored : undefined;
  }
}

export class MemoryHost implements Host {
  readonly keyspace: MemoryKeyspace = new MemoryKeyspace();
  readonly version = "1.2.3";
  readonly reports: CommandReport[] = [];
  readonly refusals: Refusal["limit"][] = [];
  renewalSlackMs: number | undefined;
  clusterState: (() => ClusterState) | undefined;
  /** Without passwords, the host permits everything. */
  passwords: Map<string | undefined, Permissions> | undefined;

  authenticate(password: string | undefined): Permissions | undefined {
    return this.passwords === undefined
      ? { read: [""], write: [""] }
      : this.passwords.get(password);
  }

  onRefusal({ limit }: Refusal): void {
    this.refusals.push(limit);
  }

  onCommand(report: CommandReport): void {
    this.reports.push(report);
  }
}

/** Sends commands as one pipeline, and resolves to their replies with spaces for line ends. */
export type Send = (...commands: (string | string[])[]) => Promise<string[]>;

export function connect(host: Host, reserve: Reserve = () => true): Send {
  const session = new Session(host);
  const send = async (command: string | string[], isLone: boolean) => {
    const words = typeof command === "string" ? command.split(" ") : command;
    const request = words.map((word) => Buffer.from(word, "latin1"));
    const chunks = await session.execute(request, reserve, { isLone });
    return Buffer.concat(chunks).toString("latin1").replaceAll("\r\n", " ").trimEnd();
  };
  return (...commands) =>
    Promise.all(commands.map((command) => send(command, commands.length === 1)));
}
