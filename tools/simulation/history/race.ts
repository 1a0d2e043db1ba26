import type { SimulatedNode } from "../cluster/node.ts";
import { chance, pick, randomInt } from "../prng.ts";
import { HOUR_MS, SECOND_MS } from "../virtual_time.ts";
import { History, type HistoryOptions, type Write } from "./history.ts";
import { operationsOf, type Outcome, type Transaction } from "./linearizability.ts";
import type { RepeatingClient } from "./repeating_client.ts";
import { isWrite, type Operation } from "./specification.ts";

// A history is retired at these limits. That keeps the search short, and makes absent keys common.
const MAX_COMPLETED_CALLS = 30;
const MAX_UNKNOWN_CALLS = 8;

const MAX_OPERATIONS_PER_TRANSACTION = 4;

/** Values expire during a transaction, between two calls, or while a node is away. */
const TTLS_MS = [50, 300, 2 * SECOND_MS, HOUR_MS];

interface RaceOptions extends Pick<HistoryOptions, "clockErrorMs"> {
  /** Default: `race`. */
  prefix?: string;
  /**
   * Each history draws its number of keys from these. With several keys, it has transactions and
   * TTLs too. Default: one key.
   */
  keyCounts?: readonly number[];
}

/** Random requests of every kind, which compete for the keys of one history at a time. */
export class Race {
  readonly #prefix: string;
  readonly #keyCounts: readonly number[] | undefined;
  readonly #options: HistoryOptions;
  readonly #histories: History[] = [];
  readonly #clients = new Set<RepeatingClient>();
  #current: History;

  constructor({ prefix = "race", keyCounts, clockErrorMs }: RaceOptions = {}) {
    this.#prefix = prefix;
    this.#keyCounts = keyCounts;
    this.#options = { chooseLevel: randomLevel, clockErrorMs };
    this.#current = this.#addHistory();
  }

  /** How many calls have this status, on all keys. */
  count(status: Outcome["status"]): number {
    return this.#histories.reduce((sum, history) => sum + history.count(status), 0);
  }

  /**
   * Sends one request through a node that is up.
   *
   * @param client sends the request instead, if it is a write that can be repeated
   */
  call(node: SimulatedNode, timeoutMs?: number, client?: RepeatingClient): Promise<Outcome> {
    const completed = this.#current.count("ok") + this.#current.count("refused");
    if (completed >= MAX_COMPLETED_CALLS || this.#current.count("unknown") >= MAX_UNKNOWN_CALLS) {
      this.#current = this.#addHistory();
    }

    const request = randomRequest(this.#current);
    if (client === undefined || !isRepeatable(request)) {
      return this.#current.call(node, request, timeoutMs);
    }
    this.#clients.add(client);
    return this.#current.callRepeatedly(client, request, timeoutMs);
  }

  /**
   * Delivers the copies that are still on their way, and checks the histories.
   *
   * @throws {InvariantViolation} unless every history is linearizable
   */
  async verify(node: SimulatedNode): Promise<void> {
    await Promise.all([...this.#clients].map((client) => client.deliverLateSends()));
    await Promise.all(this.#histories.map((history) => history.verify(node)));
  }

  #addHistory(): History {
    const first = `${this.#prefix}/${this.#histories.length}`;
    const count = this.#keyCounts === undefined ? 1 : pick(this.#keyCounts);
    const others = Array.from({ length: count - 1 }, (_, index) => `${first}/${index}`);

    const history = new History([first, ...others], this.#options);
    this.#histories.push(history);
    return history;
  }
}

/** An operation without a level has the guarantees of `quorum`, unless it is degraded. */
function randomLevel(): "quorum" | undefined {
  return chance(1 / 2) ? "quorum" : undefined;
}

/** A change function exists only in its own process, and a read needs no tag. */
function isRepeatable(request: Operation | Transaction): request is Write | Transaction {
  const operations = operationsOf(request);
  return operations.some(isWrite) && operations.every(({ kind }) => kind !== "modify");
}

function randomRequest(history: History): Operation | Transaction {
  const { keys } = history;
  if (keys.length === 1) {
    return randomOperation(history, keys[0]);
  }
  if (chance(1 / 2)) {
    const key = pick(keys);
    return chance(1 / 4) ? { kind: "read", key } : withRandomTtl(randomOperation(history, key));
  }
  return chance(1 / 4) ? randomSnapshot(history) : randomTransaction(history);
}

function randomOperation(history: History, key: string): Operation {
  // Large random numbers tell the effects of the calls apart.
  const value = randomInt(1_000_000);
  const ifMatch = lastVersionOf(history, key);

  const operation = pick<Operation>([
    { kind: "read" },
    { kind: "read" },
    { kind: "write", value },
    { kind: "write" },
    { kind: "increment", by: value },
    { kind: "increment", by: value },
    { kind: "increment", by: value },
    { kind: "write", value, ifNoneMatch: "*" },
    { kind: "write", value, ifMatch },
    { kind: "write", ifMatch },
    { kind: "touch" },
    { kind: "modify", effect: { add: value } },
    { kind: "modify", effect: "delete" },
    { kind: "modify", effect: "none" },
  ]);
  return { ...operation, key };
}

/** Returns a transaction that reads all keys, and may check one. */
function randomSnapshot(history: History): Transaction {
  const reads = history.keys.map((key): Operation => ({ kind: "read", key }));
  const checks = chance(1 / 4) ? [randomCheck(history, pick(history.keys))] : [];
  return { kind: "transaction", operations: [...reads, ...checks] };
}

/** Its keys come in any order, and may repeat. Most operations have no precondition to fail. */
function randomTransaction(history: History): Transaction {
  const { keys } = history;
  const offset = randomInt(keys.length);
  const length = 2 + randomInt(MAX_OPERATIONS_PER_TRANSACTION - 1);

  const operations = Array.from({ length }, (_, index) => {
    const key = chance(1 / 6) ? pick(keys) : (keys[(offset + index) % keys.length] as string);
    const value = randomInt(1_000_000);
    const operation = pick<Operation>([
      { kind: "read", key },
      { kind: "read", key },
      { kind: "increment", key, by: value },
      { kind: "increment", key, by: value },
      { kind: "write", key, value },
      randomOperation(history, key),
      chance(1 / 2) ? randomCheck(history, key) : randomOperation(history, key),
    ]);
    return withRandomTtl(operation);
  });
  return { kind: "transaction", operations };
}

function randomCheck(history: History, key: string): Operation {
  return chance(3 / 4)
    ? { kind: "check", key, ifMatch: lastVersionOf(history, key) }
    : { kind: "check", key, ifNoneMatch: "*" };
}

/** Few values get a TTL, because the checker accepts an expired value as present or absent. */
function withRandomTtl(operation: Operation): Operation {
  const isPut = operation.kind === "write" && operation.value !== undefined;
  const takesTtl = isPut || operation.kind === "increment" || operation.kind === "touch";
  return takesTtl && chance(1 / 8) ? { ...operation, ttlMs: pick(TTLS_MS) } : operation;
}

function lastVersionOf({ lastVersions }: History, key: string): string {
  return lastVersions.get(key) ?? "0".repeat(19);
}
