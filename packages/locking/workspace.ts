// What one call of the function of `transact()` has read and written. Values are kept as bytes, and
// decoded for each read, so that a change to an object that was read or put has no hidden effect.
import {
  checkArgument,
  checkOperationFields,
  checkOptions,
  encodePatch,
  encodeValue,
  invalidArgument,
  type ItemWithValue,
  type Transaction,
} from "@dnd/api";
import { afterWrite, type RawItem, type Write } from "./own_writes.ts";
import { RoundingGuard } from "./rounding_guard.ts";

/** The private workspace of one attempt. */
export class Workspace {
  /** The version of each key that was read, or null if it was absent. */
  readonly versions: Map<string, string | null> = new Map();
  readonly writes: Write[] = [];
  /** What the caller's function gets. */
  readonly transaction: Transaction = {
    get: async <T>(key: string, options?: { raw?: boolean }) =>
      (await this.#entry<T>(key, options))?.value,
    entry: (key, options) => this.#entry(key, options),
    put: (key, value, options) => this.#put(key, value, options),
    delete: (key, options) => this.#add({ op: "delete", key }, options),
    increment: (key, options) => this.#add({ op: "increment", key }, options),
    patch: (key, patch, options) => this.#patch(key, patch, options),
    touch: (key, options) => this.#add({ op: "touch", key }, options),
  };
  readonly #readStored: (key: string) => Promise<RawItem | undefined>;
  /** The result of each key's latest read. */
  readonly #reads = new Map<string, Promise<RawItem | undefined>>();
  /** The writes of each key that its latest read does not include. */
  readonly #unread = new Map<string, Write[]>();
  readonly #rounding = new RoundingGuard();
  #isClosed = false;

  /** @param readStored returns a key's stored bytes */
  constructor(readStored: (key: string) => Promise<RawItem | undefined>) {
    this.#readStored = readStored;
  }

  /** Refuses all further calls. A write that came too late would otherwise be lost unnoticed. */
  close(): void {
    this.#isClosed = true;
  }

  async #entry<T>(key: string, options?: { raw?: boolean }): Promise<ItemWithValue<T> | undefined> {
    this.#checkIsOpen(key);
    checkOptions("a read in transact()", options, { raw: "a boolean" });
    this.#rounding.checkKey(key);

    const item = await this.#read(key);
    if (item === undefined) {
      return undefined;
    }
    const bytes = new Uint8Array(item.value ?? []);
    const value = options?.raw === true ? bytes : this.#rounding.decode(bytes, item.contentType);
    return { ...item, value: value as T };
  }

  /** Returns a key's state after the writes so far. It reads the store at most once. */
  #read(key: string): Promise<RawItem | undefined> {
    const writes = this.#unread.get(key) ?? [];
    this.#unread.delete(key);

    // After a put or a delete, the stored value does not matter, and so must cause no conflict.
    const isReplaced = writes.some(({ op }) => op === "put" || op === "delete");
    const base = isReplaced ? undefined : (this.#reads.get(key) ?? this.#readAndRecord(key));
    const read = Promise.resolve(base).then((item) => writes.reduce(afterWrite, item));
    this.#reads.set(key, read);
    return read;
  }

  async #readAndRecord(key: string): Promise<RawItem | undefined> {
    const item = await this.#readStored(key);
    if (!this.#isClosed) {
      this.versions.set(key, item?.version ?? null);
    }
    return item;
  }

  #put(key: string, value: unknown, options?: { contentType?: string }): void {
    const content = encodeValue(value, options?.contentType);
    this.#rounding.check(key, value);
    this.#add({ op: "put", key, ...content }, options);
  }

  #patch(key: string, patch: unknown, options?: object): void {
    this.#rounding.check(key, patch);
    this.#add({ op: "patch", key, value: encodePatch(patch) }, options);
  }

  #add(fields: Write, options: object = {}): void {
    const { op, key } = fields;
    this.#checkIsOpen(key);
    checkArgument(`options of ${op}() in transact()`, options, "an object");
    const write = { ...options, ...fields };
    checkOperationFields(write);
    this.#rounding.checkKey(key);

    this.writes.push(write);
    const unread = this.#unread.get(key) ?? [];
    unread.push(write);
    this.#unread.set(key, unread);
  }

  #checkIsOpen(key: string): void {
    if (this.#isClosed) {
      throw invalidArgument(
        `Cannot use ${JSON.stringify(key)} in a transaction whose function has ended. Await ` +
          "everything that the function of transact() starts",
      );
    }
  }
}
