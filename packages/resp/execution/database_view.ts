// The databases as the commands of one transaction see them. In `MULTI; SET a 1; KEYS *; DEL a;
// EXEC`, KEYS must list `a`, although the store never contains it. A command on whole databases
// therefore handles the transaction's *own keys*, those that its other commands name, as part
// of its job, and asks the store only about the other keys.
//
// Repeating such a command must not repeat its work. It visits only the keys that were
// named since the previous one, and the other keys are counted or deleted only once.
import { performance, Semaphore } from "@dnd/async";
import { BUCKETS_PER_PARTITION, hashKey } from "@dnd/api";
import {
  type DatabasePlan,
  type Databases,
  deleteKey,
  type KeyPlan,
  onEachKey,
  type Plan,
  readKey,
} from "../commands/command.ts";
import { typeOf } from "../commands/types.ts";
import type { Flush, KeyCount, StoredValue } from "../host.ts";
import { intersect } from "../permissions.ts";
import type { Reply } from "../reply.ts";
import type { Context } from "./job.ts";
import { getUnloaded } from "./operation.ts";
import { MAX_CONCURRENT_OPERATIONS } from "./scheduler.ts";

/** The keys under one prefix of a plan. */
class KeyRange {
  /** How many of the named keys have already been read, and deleted. */
  readonly planned = { read: 0, delete: 0 };
  /** The type of each own key that exists. */
  readonly types = new Map<string, string>();
  readonly expiring = new Set<string>();
  /** The sizes of those two by partition, so that a count need not visit the keys. */
  readonly counts = new Map<number, KeyCount>();
  otherCount: KeyCount | undefined;
  isFlushed = false;
}

export class DatabaseView {
  /** The plans on keys, and for each command on whole databases its plan on own keys, if any. */
  readonly keyPlans: KeyPlan[] = [];
  readonly #context: Context;
  readonly #ownKeys: ReadonlySet<string>;
  readonly #withKeyPlan = new Set<DatabasePlan>();
  readonly #ranges = new Map<string, KeyRange>();

  constructor(plans: readonly Plan[], context: Context) {
    this.#context = context;
    this.#ownKeys = new Set(plans.flatMap((plan) => (plan.type === "keys" ? plan.keys : [])));

    /** Every own key, followed by the keys of the plans so far. */
    const named = [...this.#ownKeys];
    for (const plan of plans) {
      if (plan.type === "keys") {
        plan.keys.forEach((key) => named.push(key));
        this.keyPlans.push(plan);
      } else if (plan.type === "databases") {
        this.#planOwnKeys(plan, named);
      }
    }
  }

  hasKeyPlan(plan: DatabasePlan): boolean {
    return this.#withKeyPlan.has(plan);
  }

  #planOwnKeys(plan: DatabasePlan, named: string[]): void {
    const kind = plan.action === "flush" ? "delete" : "read";
    const plans = plan.prefixes.flatMap((prefix) => {
      const { planned } = this.#rangeOf(prefix);
      const keys = [...new Set(named.slice(planned[kind]))].filter((key) => key.startsWith(prefix));
      if (kind === "delete") {
        keys.forEach((key) => named.push(key));
      }
      planned[kind] = named.length;
      return keys.map((key) => (kind === "delete" ? deleteKey(key) : observeKey(prefix, key)));
    });

    if (plans.length > 0) {
      this.keyPlans.push(onEachKey(plans, (replies) => replies));
      this.#withKeyPlan.add(plan);
    }
  }

  #update(ownReplies: Reply[]): void {
    const observations = ownReplies.filter((reply) => Array.isArray(reply)) as Observation[];
    for (const [prefix, key, type, expiresAt] of observations) {
      const { types, expiring, counts } = this.#rangeOf(prefix);
      const partition = Math.floor(hashKey(key) / BUCKETS_PER_PARTITION);
      const count = counts.getOrInsert(partition, { keyCount: 0, expiringCount: 0 });
      count.keyCount += Number(type !== null) - Number(types.delete(key));
      count.expiringCount += Number(expiresAt !== null) - Number(expiring.delete(key));
      if (type !== null) {
        types.set(key, type);
      }
      if (expiresAt !== null) {
        expiring.add(key);
      }
    }
  }

  /**
   * Deletes the other keys under the prefixes of a plan, and records the flush.
   *
   * @param ownReplies those of the plan on the own keys: 1 or 0
   */
  async flush(plan: DatabasePlan, ownReplies: Reply[]): Promise<void> {
    const context = this.#context;
    const { keyspace, hasHungUp, receivedAt } = context;
    const startedAt = performance.now();
    const prefixes = plan.prefixes.filter((each) => !this.#rangeOf(each).isFlushed);
    // A repeated flush deletes only what its transaction has written, and gets no further record.
    const record = prefixes.length > 0 ? plan.startRecord?.(prefixes) : undefined;
    record?.onDeleted(ownReplies.filter((reply) => reply === 1).length);
    const flush: Flush = {
      except: this.#ownKeys,
      beforePage() {
        plan.checkPermissions?.();
        context.mayHaveApplied = true;
      },
      onDeleted: (count) => record?.onDeleted(count),
      receivedAt,
      startedAt,
      hasHungUp,
    };

    try {
      plan.checkPermissions?.();
      for (const prefix of prefixes) {
        this.#ranges.forEach((range) => (range.otherCount = undefined));
        await keyspace.deletePrefix(prefix, flush);
        this.#rangeOf(prefix).isFlushed = true;
      }
    } catch (error) {
      record?.end("failed");
      throw error;
    }
    record?.end("completed");
  }

  /**
   * Returns what a plan may read. The own keys that exist are added to its first page.
   *
   * @param ownReplies those of the plan on the own keys
   */
  open({ prefixes, checkPermissions }: DatabasePlan, ownReplies: Reply[]): Databases {
    const { keyspace, reserve, signal } = this.#context;
    this.#update(ownReplies);
    checkPermissions?.();
    const unlisted = prefixes.map((prefix) => this.#rangeOf(prefix));
    signal.throwIfAborted();

    const toPage = async (keys: string[], type?: string) => {
      checkPermissions?.();
      const own = unlisted.splice(0).flatMap(({ types }) => [...types]);
      const others = keys.filter((key) => !this.#ownKeys.has(key));
      return [
        ...own.filter(([, actual]) => actual === (type ?? actual)).map(([key]) => key),
        ...(type === undefined ? others : await this.#filterByType(others, type)),
      ];
    };

    return {
      reserve,
      // The cursor holds both the index of a permitted prefix and the position in it. Filtering a
      // wider scan instead would reveal other keys through its cursors.
      async scan({ prefix: wanted, position: cursor, count }, type) {
        const parts = intersect([wanted], prefixes);
        const index = cursor % parts.length;
        const prefix = parts[index];
        if (prefix === undefined) {
          return { keys: [] };
        }

        const position = Math.floor(cursor / parts.length);
        const { keys, next } = await keyspace.scan({ prefix, position, count }, signal);
        const nextPart = index + 1 < parts.length ? index + 1 : undefined;
        const nextCursor = next === undefined ? nextPart : next * parts.length + index;
        return { keys: await toPage(keys, type), next: nextCursor };
      },
      async *scanAll(wanted, substring) {
        for (const prefix of intersect([wanted], prefixes)) {
          const pages = keyspace.scanAll({ prefix, substring }, signal);
          for await (const keys of pages) {
            yield toPage(keys);
          }
        }
      },
      count: async (database, partitions) => {
        const total = { keyCount: 0, expiringCount: 0 };
        for (const prefix of intersect([database], prefixes)) {
          const range = this.#rangeOf(prefix);
          range.otherCount ??= await keyspace.count(
            { prefix, except: this.#ownKeys, partitions },
            signal,
          );
          checkPermissions?.();
          const own = range.counts.entries().filter(([each]) => partitions?.has(each) ?? true);
          for (const count of [range.otherCount, ...own.map(([, each]) => each)]) {
            total.keyCount += count.keyCount;
            total.expiringCount += count.expiringCount;
          }
        }
        return total;
      },
    };
  }

  async #filterByType(keys: string[], type: string): Promise<string[]> {
    const { keyspace, signal } = this.#context;
    const check = async (key: string) => {
      signal.throwIfAborted();
      const value = await getUnloaded(keyspace, key, { includeType: true });
      return value !== undefined && typeOf(value) === type;
    };
    const slots = new Semaphore(MAX_CONCURRENT_OPERATIONS);
    const results = await Promise.all(keys.map((key) => slots.run(() => check(key))));
    return keys.filter((_, index) => results[index]);
  }

  #rangeOf(prefix: string): KeyRange {
    return this.#ranges.getOrInsertComputed(prefix, () => new KeyRange());
  }
}

/** The state of an own key, as a reply. The type of an absent key is null. */
type Observation = [prefix: string, key: string, type: string | null, expiresAt: number | null];

function observeKey(prefix: string, key: string): KeyPlan {
  const observe = (current: StoredValue | undefined): Observation => {
    return [prefix, key, current ? typeOf(current) : null, current?.expiresAt ?? null];
  };
  return readKey(key, observe, "type");
}
