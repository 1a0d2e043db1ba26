/**
 * A storage adapter for [Keyv](https://keyv.org) 6 and 5. It has the interface of Keyv 5, which
 * Keyv 6 supports through its `KeyvBridgeAdapter`.
 *
 * @module
 */
import { EventEmitter } from "node:events";
import {
  checkArgument,
  checkLevel,
  checkOptions,
  type ConsistencyLevel,
  DndError,
  encodeValue,
  invalidArgument,
  type Item,
  type KeyValue,
} from "@dnd/api";
import { type AdapterClient, toAdapterClient } from "./adapter_client.ts";
import { hashedKey, isHashedKey, storageKey } from "./storage_key.ts";
import { MAX_TTL_MS, toTtl } from "./ttl.ts";

/**
 * Matches the start of a key that can precede a hash: at most 256 characters, and none from the
 * first lone surrogate on.
 */
const KEY_START_PATTERN = /^\P{Surrogate}{0,256}/u;

/**
 * A name does not show whether `user::1` is the key `1` of a namespace, or a key without one. The
 * media type of an entry whose name has a colon therefore says so, in this parameter.
 */
const NAMESPACE_PARAMETER = "keyv-namespace";

/** Options for {@linkcode KeyvDnd}. */
export interface KeyvDndOptions {
  /** The prefix of every key that the adapter stores, before Keyv's namespace. Default: `keyv/`. */
  prefix?: string | undefined;
  /** The consistency level of both reads and writes. Default: that of the client or the node. */
  consistency?: ConsistencyLevel | undefined;
}

/**
 * Stores Keyv's entries in dnd, through a client or an embedded node. The caller remains
 * responsible for closing that client or node. Each Keyv instance needs its own adapter.
 *
 * @example
 * ```ts
 * const cache = new Keyv({ store: new KeyvDnd(dnd), namespace: "pages" });
 * await cache.set("/", "<h1>Hello</h1>", 60_000);
 * ```
 */
export default class KeyvDnd extends EventEmitter {
  /** Keyv 5 iterates only over dialects that it knows. This adapter iterates like Redis. */
  readonly opts: { dialect: string; url: string } = { dialect: "redis", url: "" };
  /** How many instances of Keyv 6 have been given this adapter. */
  #keyv6Count = 0;
  /** The namespace once Keyv has set it, and how many listeners for errors there were at first. */
  #assigned: { namespace: string | undefined; listenerCount: number } | undefined;
  /** Whether an instance of Keyv 6 has set no namespace, and so uses that of an earlier one. */
  #isNamespaceAdopted = false;
  readonly #client: AdapterClient;
  readonly #prefix: string;
  readonly #consistency: ConsistencyLevel | undefined;

  constructor(client: KeyValue, options: KeyvDndOptions = {}) {
    super();
    checkArgument("first argument of KeyvDnd", client, "a client or a node");
    checkOptions("KeyvDnd", options, { prefix: "a string", consistency: "anything" });
    const { prefix = "keyv/", consistency } = options;
    checkLevel(consistency);

    this.#client = toAdapterClient(client);
    this.#prefix = prefix;
    this.#consistency = consistency;

    // Keyv 5 must not see these methods. It already makes its calls concurrently, expects other
    // results, and in some releases passes keys to `setMany` without their prefix.
    for (const [name, method] of Object.entries(createKeyv6Methods(this))) {
      Object.defineProperty(this, name, { get: () => (this.#isKeyv5 ? undefined : method) });
    }
  }

  /** Only Keyv 6 reads this, once for each instance, and before anything else. */
  get capabilities(): { expires: boolean } {
    if (!this.#isKeyv5) {
      this.#keyv6Count++;
      this.#isNamespaceAdopted ||= Boolean(this.namespace);
    }
    // The adapter takes a TTL, and not an expiry time, which would depend on the server's clock.
    return { expires: false };
  }

  /**
   * Set by Keyv. Keyv 5 also prepends it to every key, unless `useKeyPrefix` is false. Keyv 6
   * leaves that to a store with this property, and would otherwise clear one key after the other.
   */
  get namespace(): string | undefined {
    return this.#assigned?.namespace;
  }

  /** A call does not say which instance made it, so all of them must have the same namespace. */
  set namespace(namespace: string | undefined) {
    // An instance of Keyv 5 shows only in the listener that it adds before it sets its namespace.
    const listenerCount = this.listenerCount("error");
    const isShared = this.#isKeyv6
      ? this.#keyv6Count > 1
      : listenerCount > (this.#assigned?.listenerCount ?? Infinity);

    this.#isNamespaceAdopted = false;
    if (isShared && namespace !== this.namespace) {
      throw sharingError(this.namespace, namespace);
    }
    this.#assigned = { namespace, listenerCount: this.#assigned?.listenerCount ?? listenerCount };
  }

  get #isKeyv6(): boolean {
    return this.#keyv6Count > 0;
  }

  get #isKeyv5(): boolean {
    return !this.#isKeyv6 && this.#assigned !== undefined;
  }

  /** The part of a stored name that Keyv neither passes nor expects back. */
  get #hiddenPrefix(): string {
    return this.#isKeyv6 ? this.#keyPrefixOf(this.namespace) : "";
  }

  async get<Value>(key: string): Promise<Value | undefined> {
    const storedKey = this.#storageKey(key);
    try {
      const item = await this.#client.entry(storedKey, { r: this.#consistency });
      return item && this.#toEntry<Value>(storedKey, item.value)[1];
    } catch (error) {
      // Keyv 5 turns a rejected read into a miss silently, but forwards its store's error events.
      if (this.#isKeyv5) {
        this.emit("error", error);
      }
      throw error;
    }
  }

  async set(key: string, value: unknown, ttlMs?: number): Promise<boolean> {
    const storedKey = this.#storageKey(key);
    const stored = isHashedKey(storedKey) ? [this.#hiddenPrefix + key, value] : value;
    const encoded = encodeValue(stored);
    const isAmbiguous = storedKey.includes(":", this.#prefix.length);
    const mark = isAmbiguous ? `; ${NAMESPACE_PARAMETER}=${Boolean(this.namespace)}` : "";

    await this.#client.put(storedKey, encoded.value, {
      contentType: encoded.contentType + mark,
      ttlMs: toValidTtl(ttlMs),
      w: this.#consistency,
    });
    return true;
  }

  /** Deletes a key and returns whether it existed. */
  async delete(key: string): Promise<boolean> {
    const { existed } = await this.#client.delete(this.#storageKey(key), { w: this.#consistency });
    return existed;
  }

  /** Deletes every key in the adapter's namespace. Without one, deletes the keys that have none. */
  async clear(): Promise<void> {
    const namespacePrefix = this.#keyPrefixOf(this.namespace);
    const prefix = this.#prefix + namespacePrefix;
    // An empty prefix is left to `deletePrefix`, which refuses it: it would match all other keys.
    if (namespacePrefix !== "" || prefix === "") {
      await this.#client.deletePrefix(prefix, { w: this.#consistency });
      return;
    }

    // Like a prefix delete, this must not settle for the keys that a minority knows.
    const level =
      this.#consistency === "prefer-quorum" ? "quorum" : (this.#consistency ?? "quorum");
    for await (const items of this.#client.pages({ prefix, r: level })) {
      const own = items.filter((item) => !this.#hasNamespace(item));
      const deletes = own.map(({ key }) => ({ op: "delete", key }) as const);
      const results = deletes.length === 0 ? [] : await this.#client.batch(deletes, { w: level });

      const error = results.find((result) => result.error !== undefined)?.error;
      if (error !== undefined) {
        throw new DndError(error.code, error.detail, { outcome: "unknown" });
      }
    }
  }

  /** Yields the keys and values of a namespace, or those that have none. */
  async *iterator<Value>(namespace?: string): AsyncGenerator<[string, Value], void> {
    const prefix = this.#prefix + this.#keyPrefixOf(namespace);

    for await (const items of this.#client.pages({ prefix, values: true, r: this.#consistency })) {
      for (const item of namespace ? items : items.filter((each) => !this.#hasNamespace(each))) {
        const [name, data] = this.#toEntry<Value>(item.key, item.value);
        yield [name.slice(this.#hiddenPrefix.length), data];
      }
    }
  }

  /** An entry without the parameter counts as namespaced if its name has Keyv's separator. */
  #hasNamespace({ key, contentType }: Item): boolean {
    const mark = contentType.split(`; ${NAMESPACE_PARAMETER}=`)[1];
    return mark === undefined
      ? key.includes(this.#separator, this.#prefix.length)
      : mark === "true";
  }

  get #separator(): string {
    return this.#isKeyv6 ? "::" : ":";
  }

  /** Maps a key into the namespace. One that lacks Keyv's prefix, or is too long, is hashed. */
  #storageKey(key: string): string {
    // Except in a namespace of Keyv 5, a hashed key keeps the start of the original, so that a
    // listing by namespace still finds it.
    const name = this.#hiddenPrefix + key;
    const namespacePrefix = this.#isKeyv5 ? this.#keyPrefixOf(this.namespace) : "";
    const keyPrefix = namespacePrefix || (KEY_START_PATTERN.exec(name)?.[0] ?? "");
    const prefix = this.#prefix + keyPrefix;

    return name.startsWith(keyPrefix)
      ? storageKey(prefix, name.slice(keyPrefix.length))
      : hashedKey(`${prefix}unprefixed`, name);
  }

  #keyPrefixOf(namespace: string | undefined): string {
    if (this.#isNamespaceAdopted) {
      throw sharingError(this.namespace, undefined);
    }

    return namespace ? namespace + this.#separator : "";
  }

  /** A hashed key cannot be reversed, so its value is stored in a pair with the original key. */
  #toEntry<Value>(storedKey: string, stored: unknown): [key: string, value: Value] {
    return isHashedKey(storedKey)
      ? (stored as [string, Value])
      : [storedKey.slice(this.#prefix.length), stored as Value];
  }
}

function sharingError(first: string | undefined, second: string | undefined): Error {
  const namespaces = [first, second].map((each) => JSON.stringify(each ?? "")).join(" and ");
  const remedy = "Give each Keyv instance its own KeyvDnd";
  return invalidArgument(`Cannot use one adapter for the namespaces ${namespaces}. ${remedy}`);
}

/**
 * Without all of these, Keyv 6 keeps the namespace to itself, and waits for one key after the
 * other. The client batches concurrent calls.
 */
function createKeyv6Methods(store: KeyvDnd) {
  const has = async (key: string) => (await store.get(key)) !== undefined;

  /** If a method rejects, Keyv reports all of its keys as failed, even those that were stored. */
  async function settle<T>(calls: Promise<T>[], failed: T): Promise<T[]> {
    const outcomes = await Promise.allSettled(calls);
    const failure = outcomes.find((outcome) => outcome.status === "rejected");
    if (failure !== undefined) {
      store.emit("error", failure.reason);
    }
    return outcomes.map((outcome) => (outcome.status === "fulfilled" ? outcome.value : failed));
  }

  return {
    has,
    hasMany: (keys: string[]) => settle(keys.map(has), false),
    getMany: (keys: string[]) =>
      settle(
        keys.map((key) => store.get(key)),
        undefined,
      ),
    setMany: (entries: { key: string; value: unknown; ttl?: number }[]) =>
      settle(
        entries.map(({ key, value, ttl }) => store.set(key, value, ttl)),
        false,
      ),
    deleteMany: (keys: string[]) =>
      settle(
        keys.map((key) => store.delete(key)),
        false,
      ),
  };
}

/** Keyv accepts any number and checks expiry itself, so dnd's TTL only has to free the space. */
function toValidTtl(ttlMs: number | undefined): number | undefined {
  return typeof ttlMs === "number" && ttlMs <= MAX_TTL_MS ? toTtl(ttlMs) : undefined;
}
