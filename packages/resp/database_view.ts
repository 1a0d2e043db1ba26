// The databases as the commands of one transaction see them. In `MULTI; SET a 1; KEYS *; DEL a;
// EXEC`, KEYS must list `a`, although the store never contains it. A command on whole databases
// therefore handles the transaction's *own keys*, those that its other commands name, with steps,
// and asks the store only about the other keys.
//
// Repeating such a command must not repeat its work. It takes steps only on the keys that were
// named since the previous one, and the other keys are counted or deleted only once.
import {
  type DatabasePlan,
  keysOf,
  modify,
  type Plan,
  readStep,
  type Step,
} from "./commands/command.ts";
import { typeOf } from "./commands/types.ts";
import type { KeyCount, Keyspace, Reserve, StoredValue } from "./host.ts";
import type { Reply } from "./reply.ts";
import type { Scheduler } from "./scheduler.ts";

export interface Context {
  keyspace: Keyspace;
  scheduler: Scheduler;
  reserve: Reserve;
  /** Aborts when the client has gone. */
  signal: AbortSignal;
}

/** The keys under one prefix of a plan. */
class KeyRange {
  /** How many of the named keys already have a step of each kind. */
  readonly planned = { read: 0, delete: 0 };
  /** The type of each own key that exists. */
  readonly types = new Map<string, string>();
  readonly expiring = new Set<string>();
  otherCount: KeyCount | undefined;
  isFlushed = false;
}

export class DatabaseView {
  readonly #ownKeys: ReadonlySet<string>;
  /** Every own key, followed by the keys of the plans so far. */
  readonly #named: string[];
  readonly #ranges = new Map<string, KeyRange>();

  constructor(ownKeys: string[]) {
    this.#ownKeys = new Set(ownKeys);
    this.#named = [...this.#ownKeys];
  }

  /** Returns the steps of a plan. Call it for all plans in their order. */
  stepsOf(plan: Plan): Step[] {
    if (plan.type !== "databases") {
      keysOf(plan).forEach((key) => this.#named.push(key));
      return plan.type === "keys" ? plan.steps : [];
    }

    const { prefixes, deletesKeys } = plan;
    const kind = deletesKeys ? "delete" : "read";
    return prefixes.flatMap((prefix) => {
      const { planned } = this.#rangeOf(prefix);
      const named = new Set(this.#named.slice(planned[kind]));
      const keys = [...named].filter((key) => key.startsWith(prefix));
      if (deletesKeys) {
        keys.forEach((key) => this.#named.push(key));
      }
      planned[kind] = this.#named.length;

      return keys.map((key) =>
        deletesKeys
          ? modify(key, () => ({ next: null, result: null }))
          : readStep(key, (current) => observe(prefix, key, current)),
      );
    });
  }

  /** Takes in the replies to the steps of a plan, before that plan runs. */
  update(replies: Reply[]): void {
    const observations = replies.filter((reply) => Array.isArray(reply)) as Observation[];
    for (const [prefix, key, type, expiresAt] of observations) {
      const { types, expiring } = this.#rangeOf(prefix);
      types.delete(key);
      expiring.delete(key);
      if (type !== null) {
        types.set(key, type);
      }
      if (expiresAt !== null) {
        expiring.add(key);
      }
    }
  }

  /** Runs a plan. The own keys that exist are added to the first page of a listing. */
  async run(plan: DatabasePlan, context: Context, onWrite: () => void): Promise<Reply> {
    const { keyspace, scheduler, reserve, signal } = context;
    const { deletesKeys, keyType } = plan;
    const ranges = plan.prefixes.map((prefix) => this.#rangeOf(prefix));
    const readSignal = deletesKeys ? undefined : signal;
    readSignal?.throwIfAborted();

    const unlisted = deletesKeys ? [] : [...ranges];
    const takeOwn = () =>
      unlisted
        .splice(0)
        .flatMap(({ types }) => [...types])
        .flatMap(([key, type]) => (type === (keyType ?? type) ? [key] : []));
    const withoutOwn = (keys: string[]) => keys.filter((key) => !this.#ownKeys.has(key));
    const isFlushed = (prefix: string) => this.#ranges.get(prefix)?.isFlushed === true;

    const reply = await plan.run({
      reserve,
      async scan(prefix, position, count) {
        const { keys, next } = await keyspace.scan({ prefix, position, count }, signal);
        const others = withoutOwn(keys);
        const passing = keyType === undefined ? others : await scheduler.filter(others, keyType);
        return { keys: [...takeOwn(), ...passing], next };
      },
      async *scanAll(prefix, substring = "") {
        if (deletesKeys && isFlushed(prefix)) {
          return;
        }
        const purpose = deletesKeys ? "flush" : "scan";
        for await (const keys of keyspace.scanAll({ prefix, substring, purpose }, readSignal)) {
          yield [...takeOwn(), ...withoutOwn(keys)];
        }
      },
      count: async (prefix) => {
        const range = this.#rangeOf(prefix);
        range.otherCount ??= await keyspace.count(prefix, this.#ownKeys, signal);
        return {
          keyCount: range.otherCount.keyCount + range.types.size,
          expiringCount: range.otherCount.expiringCount + range.expiring.size,
        };
      },
      delete: async (keys) => {
        if (keys.length > 0) {
          onWrite();
          this.#ranges.forEach((range) => (range.otherCount = undefined));
          await keyspace.deleteAll(keys);
        }
      },
    });
    ranges.forEach((range) => (range.isFlushed ||= deletesKeys));
    return reply;
  }

  #rangeOf(prefix: string): KeyRange {
    const range = this.#ranges.get(prefix) ?? new KeyRange();
    this.#ranges.set(prefix, range);
    return range;
  }
}

/** The state of an own key, as the reply of a step. The type of an absent key is null. */
type Observation = [prefix: string, key: string, type: string | null, expiresAt: number | null];

function observe(prefix: string, key: string, current: StoredValue | undefined): Observation {
  return [prefix, key, current ? typeOf(current) : null, current?.expiresAt ?? null];
}
