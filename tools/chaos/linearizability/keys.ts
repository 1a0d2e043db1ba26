// Draws operations that the checker can tell apart, from what the clients know about their keys.
import { sample, shuffle } from "@dnd/harness";
import { UNCONDITIONAL_TYPES } from "./client_calls.ts";
import type { Operation } from "./history.ts";
import { type Invocation, isRead } from "./requests.ts";

/** Bounds the checker's search. Each write also takes one of the 53 bits of a safe integer. */
const WRITES_PER_KEY = 24;
/** Each write of a group whose outcome is unknown doubles the checker's search. */
const INDETERMINATE_WRITES_PER_GROUP = 3;

const COMMON_TYPES = ["get", "put", "delete", "create"] as const;
const COUNTER_UPDATES = ["increment", "compare-and-set", "compare-and-delete"] as const;
/**
 * An increment needs a number and a patch needs an object, so each key is a counter or a document.
 * Documents get no comparisons: the model knows a version by its value, which a touch keeps.
 */
const DOCUMENT_UPDATES = ["patch", "touch"] as const;
const DOCUMENT_PROBABILITY = 0.4;

/** Their partitions are unrelated, so in a cluster of five they rarely have the same replicas. */
const KEYS_OF_GROUP = ["a", "b", "c"];
const TRANSACTION_SIZES = [2, 2, 3, 3, 4, 5];
const READ_ONLY_PROBABILITY = 0.2;
/** Most transactions with preconditions are refused, so some have none. */
const UNCONDITIONAL_PROBABILITY = 0.5;
/** The checker lets a value with a TTL be absent at any time, so most values have none. */
const TTL_PROBABILITY = 0.15;
/** Short enough to end while a transaction holds its locks. */
const TTLS_MS = [20, 100, 500, 1500];

/** What the clients know about one key. */
export class Key {
  readonly name: string;
  readonly #level: Invocation["level"];
  readonly #group: string | undefined;
  readonly #isDocument = Math.random() < DOCUMENT_PROBABILITY;
  #writes = 0;
  /** The value that was reported last, which may be stale by now. */
  #lastSeen: Pick<Invocation, "expected" | "ifMatch"> | undefined;

  constructor(name: string, level: Invocation["level"], group?: string) {
    this.name = name;
    this.#level = level;
    this.#group = group;
  }

  /** Whether the key has had all its writes. */
  get isExhausted(): boolean {
    return this.#writes >= WRITES_PER_KEY;
  }

  /** The read-modify-writes that apply to this key once it exists. */
  get updateTypes(): readonly Invocation["type"][] {
    return this.#isDocument ? DOCUMENT_UPDATES : COUNTER_UPDATES;
  }

  /** Draws the types of operations that are sent together. */
  randomTypes(count: number): Invocation["type"][] {
    const choices = [...COMMON_TYPES, ...this.updateTypes];
    return Array.from({ length: count }, () => sample(choices));
  }

  /** Returns a new operation. A comparison becomes a create until there is a version to compare. */
  invoke(type: Invocation["type"]): Invocation {
    const common = { type, key: this.name, level: this.#level, group: this.#group };
    if (type === "get" || type === "touch") {
      return common;
    }
    if (type === "check") {
      return { ...common, ...(!this.#isDocument && this.#lastSeen) };
    }

    const isComparison = type === "compare-and-set" || type === "compare-and-delete";
    if (isComparison && this.#lastSeen === undefined) {
      return this.invoke("create");
    }

    const bit = 2 ** this.#writes++;
    const operand = type === "delete" || type === "compare-and-delete" ? undefined : bit;
    const isPut = type === "put" || type === "create" || type === "compare-and-set";
    const expires = isPut && this.#group !== undefined && Math.random() < TTL_PROBABILITY;
    return {
      ...common,
      operand,
      ...(expires && { ttlMs: sample(TTLS_MS) }),
      isDocument: this.#isDocument,
      ...(isComparison && this.#lastSeen),
    };
  }

  observe({ value, version }: Operation): void {
    if (value !== undefined) {
      this.#lastSeen = { expected: value, ifMatch: version };
    }
  }
}

/** Keys that share transactions, and that the checker therefore treats as one. */
export class KeyGroup {
  readonly keys: readonly Key[];
  #indeterminateWrites = 0;

  constructor(name: string, level: Invocation["level"]) {
    this.keys = KEYS_OF_GROUP.map((suffix) => new Key(`${name}${suffix}`, level, name));
  }

  get isExhausted(): boolean {
    return (
      this.#indeterminateWrites >= INDETERMINATE_WRITES_PER_GROUP ||
      this.keys.some((key) => key.isExhausted)
    );
  }

  /** Returns an operation for each of `count` keys, in a random order. */
  invokeEach(type: Invocation["type"], count: number = this.keys.length): Invocation[] {
    return shuffle(this.keys)
      .slice(0, count)
      .map((key) => key.invoke(type));
  }

  /** Returns the operations of a transaction, in which a key may occur more than once. */
  randomTransaction(): Invocation[] {
    if (Math.random() < READ_ONLY_PROBABILITY) {
      return shuffle(this.keys).map((key) => key.invoke(sample(["get", "get", "get", "check"])));
    }

    const isUnconditional = Math.random() < UNCONDITIONAL_PROBABILITY;
    return Array.from({ length: sample(TRANSACTION_SIZES) }, () => {
      const key = sample(this.keys);
      const types = [...COMMON_TYPES, ...key.updateTypes, "check" as const];
      return key.invoke(
        sample(
          isUnconditional ? types.filter((type) => UNCONDITIONAL_TYPES.includes(type)) : types,
        ),
      );
    });
  }

  /** Takes the operations of one call. */
  observe(operations: readonly Operation[]): void {
    // A result of `transact()` has no version to compare with.
    for (const operation of operations.filter(({ version }) => version !== undefined)) {
      this.keys.find(({ name }) => name === operation.key)?.observe(operation);
    }

    const writes = operations.filter((operation) => !isRead(operation));
    if (writes.some(({ outcome }) => outcome === "unknown" || outcome === "partial")) {
      this.#indeterminateWrites++;
    }
  }
}
