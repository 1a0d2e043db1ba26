// What `bench:features` times. Each system implements those of the features that it offers.
import { randomBytes, randomUUID } from "node:crypto";

export const PAGE_SIZE = 1_000;
export const LAST_COUNT = 20;
export const KEYS_PER_FOLDER = 10;
const VALUE_BYTES = 200;
const CALLER_COUNT = 30;

/** The data of one measurement. */
export interface Case {
  /** Starts all its keys. */
  prefix: string;
  /** The number of keys, bytes or fields, as the feature's `unit` says. */
  size: number;
  /** `size` keys in folders of ten, if the unit is keys. */
  keys: string[];
  /** A JSON text. */
  value: string;
}

export type Entries = [key: string, value: string][];

export interface Feature {
  unit: "keys" | "bytes" | "fields" | "calls";
  usualSize: number;
  /** What must be stored first. Default: nothing. */
  needs?: "keys" | "value" | "counter";
  /** Whether a run removes what it needs. Default: false. */
  isDestructive?: boolean;
  /** The number that a run must return, as proof of its work. Default: any. */
  expected?: (size: number) => number;
  /** Another feature, beside which each interface is also timed, on the same data. */
  baseline?: "create" | "create-30" | "batch-get";
}

const onKeys = (usualSize: number, expected = (size: number) => size) =>
  ({ unit: "keys", usualSize, needs: "keys", expected }) as const;

export const FEATURES = {
  get: { unit: "bytes", usualSize: 1_000, needs: "value" },
  put: { unit: "bytes", usualSize: 1_000 },
  "put-if": { unit: "bytes", usualSize: 1_000, needs: "value" },
  delete: { unit: "bytes", usualSize: 1_000, needs: "value", isDestructive: true },
  touch: { unit: "bytes", usualSize: 1_000, needs: "value" },
  increment: { unit: "calls", usualSize: 1, needs: "counter" },
  patch: { unit: "fields", usualSize: 1_000, needs: "value" },
  update: { unit: "fields", usualSize: 1_000, needs: "value" },
  lock: { unit: "calls", usualSize: 1 },
  "batch-get": onKeys(50),
  "batch-put": { unit: "keys", usualSize: 50 },
  create: { unit: "calls", usualSize: 10 },
  "create-30": { unit: "calls", usualSize: 300 },
  "transaction-create": { unit: "calls", usualSize: 10, baseline: "create" },
  "transaction-create-30": { unit: "calls", usualSize: 300, baseline: "create-30" },
  "transaction-counter-30": { unit: "calls", usualSize: 150, expected: (size) => size },
  "transaction-get": { ...onKeys(100), baseline: "batch-get" },
  list: onKeys(10_000),
  "list-values": onKeys(10_000),
  "list-folder": onKeys(10_000, () => KEYS_PER_FOLDER),
  "list-folders": onKeys(10_000, (size) => Math.ceil(size / KEYS_PER_FOLDER)),
  "list-first": onKeys(10_000, () => LAST_COUNT),
  "list-last": onKeys(10_000, () => LAST_COUNT),
  "watch-initial": onKeys(1_000),
  "watch-change": { unit: "bytes", usualSize: 1_000 },
  export: onKeys(10_000),
  import: { unit: "keys", usualSize: 1_000 },
  "delete-prefix": { ...onKeys(10_000), isDestructive: true },
  scan: onKeys(1_000),
  hset: { unit: "fields", usualSize: 1_000 },
  hget: { unit: "fields", usualSize: 1_000 },
  hgetall: { unit: "fields", usualSize: 1_000, expected: (size) => size },
  sadd: { unit: "fields", usualSize: 1_000 },
  leaderboard: { unit: "fields", usualSize: 1_000 },
  transaction: { unit: "calls", usualSize: 5 },
  script: { unit: "calls", usualSize: 5 },
} as const satisfies Record<string, Feature>;

export type FeatureName = keyof typeof FEATURES;

/** One run of a feature. It resolves to a count, if the feature expects one. */
export type Run = (data: Case) => Promise<unknown>;

/** A run with steps before and after it, which are not timed. */
export interface PreparedRun {
  prepare(data: Case): Promise<{ run(): Promise<unknown>; close?(): unknown }>;
}

/** One interface of dnd, or a system beside which it is timed. */
export interface Interface {
  name: string;
  /** Interfaces with the same function share their data. */
  store(this: void, entries: Entries): Promise<unknown>;
  /** The processes whose CPU time counts, besides this one. */
  pids: readonly number[];
  runs: Partial<Record<FeatureName, Run | PreparedRun>>;
}

/** Creates data with random keys. `scale` is the size relative to the usual one. */
export function createCase({ unit, usualSize }: Feature, scale: number): Case {
  const size = Math.max(1, Math.round(usualSize * scale));
  const prefix = `${randomBytes(4).toString("hex")}/`;
  const keys = Array.from(
    { length: unit === "keys" ? size : 0 },
    (_, index) =>
      `${folderOf(prefix, Math.floor(index / KEYS_PER_FOLDER))}${randomBytes(6).toString("hex")}`,
  );

  const text = (bytes: number) =>
    JSON.stringify(
      randomBytes(bytes)
        .toString("hex")
        .slice(0, bytes - 2),
    );
  const value =
    unit === "fields"
      ? JSON.stringify(Object.fromEntries(fieldsOf(size).map((field, index) => [field, index])))
      : text(unit === "bytes" ? size : VALUE_BYTES);
  return { prefix, size, keys, value };
}

export function folderOf(prefix: string, index: number): string {
  return `${prefix}${String(index).padStart(6, "0")}/`;
}

export function fieldsOf(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `field${index}`);
}

export function entriesFor({ needs }: Feature, { prefix, keys, value }: Case): Entries {
  if (needs === "keys") {
    return keys.map((key) => [key, value]);
  }
  return needs === undefined ? [] : [[singleKey(prefix), needs === "value" ? value : "0"]];
}

export function singleKey(prefix: string): string {
  return `${prefix}key`;
}

function newKey(prefix: string): string {
  return `${prefix}${randomUUID()}`;
}

export function chunksOf<T>(items: readonly T[], length: number): T[][] {
  const count = Math.ceil(items.length / length);
  return Array.from({ length: count }, (_, index) =>
    items.slice(index * length, (index + 1) * length),
  );
}

/** Makes a case's number of calls, one after the other. */
export function repeated(run: Run): Run {
  return async (data) => {
    for (let call = 0; call < data.size; call++) {
      await run(data);
    }
  };
}

/** Shares a case's number of calls among 30 callers, each of which awaits one at a time. */
async function callConcurrently<T>(
  size: number,
  call: (caller: number) => Promise<T>,
): Promise<T[]> {
  const results: T[] = [];
  let remaining = size;
  const runCaller = async (caller: number) => {
    while (remaining-- > 0) {
      results.push(await call(caller));
    }
  };
  await Promise.all(Array.from({ length: CALLER_COUNT }, (_, caller) => runCaller(caller)));
  return results;
}

/** Conditional writes of new keys. Each rejects if one of its keys exists. */
interface Creates {
  create(this: void, key: string, value: string): Promise<unknown>;
  /** Creates all the keys in one transaction. */
  createAll(this: void, keys: string[], value: string): Promise<unknown>;
}

export function createRuns({ create, createAll }: Creates): Interface["runs"] {
  const createOne: Run = ({ prefix, value }) => create(newKey(prefix), value);
  const createThree: Run = ({ prefix, value }) =>
    createAll([newKey(prefix), newKey(prefix), newKey(prefix)], value);
  return {
    create: repeated(createOne),
    "create-30": (data) => callConcurrently(data.size, () => createOne(data)),
    "transaction-create": repeated(createThree),
    "transaction-create-30": (data) => callConcurrently(data.size, () => createThree(data)),
  };
}

/** A transaction that creates a key, and increments a counter that all callers share. */
interface SignUp {
  key: string;
  value: string;
  counter: string;
  /** Selects the node, where each has its own callers. */
  caller: number;
}

/** @param signUp resolves to the new count */
export function counterRuns(signUp: (call: SignUp) => Promise<number>): Interface["runs"] {
  return {
    async "transaction-counter-30"({ prefix, value, size }) {
      const counter = newKey(prefix);
      const counts = await callConcurrently(size, (caller) =>
        signUp({ key: newKey(prefix), value, counter, caller }),
      );
      return Math.max(...counts);
    },
  };
}
