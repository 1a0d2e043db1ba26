// What each kind of operation costs on three healthy replicas, for all of them together. A loss of
// a few percent disappears in the noise of a benchmark, but not in a count. A change that raises a
// figure has to edit this table, and to say why.
//
// The same table holds for nine nodes in three groups, if the client routes each key to a replica.
import { mock } from "node:test";
import { promiseHooks } from "node:v8";
import { hasCode } from "@dnd/api";
import { sleep } from "@dnd/async";
import { partitionOf } from "@dnd/protocol";
import { createEntry } from "@dnd/store/replica";
import { expect } from "chai";
import { MemoryLevel } from "memory-level";
import { LiveCluster, type LiveNode } from "./_test_utils.ts";
import type { Operation } from "./coordinator/operation.ts";
import { ClientRequest } from "./gate/client_request.ts";
import type { RequestCoordinator } from "./request_coordinator.ts";

/**
 * `reads` are calls of the database, each of which is a trip to the thread pool on a small store.
 * On a large one, the trips follow the `rows`. `promises` are JavaScript's, and stand for the steps
 * from the coordinator down.
 */
type Cost = [rpcs: number, commits: number, reads: number, rows: number, promises: number];

/** `absent` and `cached` keys are in a complete cache, the others in a store that exceeds it. */
type KeyState = "absent" | "cached" | "on disk" | "not on disk";

const VALUE = Buffer.from("1");

const OPERATIONS = {
  get: (key) => ({ op: "get", key }),
  put: (key) => ({ op: "put", key, value: VALUE }),
  delete: (key) => ({ op: "delete", key }),
  touch: (key) => ({ op: "touch", key, ttlMs: 3_600_000 }),
  increment: (key) => ({ op: "increment", key }),
  patch: (key) => ({ op: "patch", key, value: VALUE }),
  create: (key) => ({ op: "put", key, value: VALUE, ifNoneMatch: "*" }),
  modify: (key) => ({ op: "modify", key, change: () => ({ next: { value: VALUE }, result: 0 }) }),
} satisfies Record<string, (key: string) => Operation>;

// prettier-ignore
const BUDGETS: [keyof typeof OPERATIONS, "one" | "default" | "quorum", KeyState, Cost][] = [
  //                                      RPCs  commits  reads  rows  promises
  ["get",       "one",     "cached",      [0,    0,       0,     0,    20]],
  ["get",       "default", "cached",      [1,    0,       0,     0,    44]],
  ["get",       "quorum",  "cached",      [1,    0,       0,     0,    44]],
  ["get",       "default", "absent",      [1,    0,       0,     0,    46]],
  ["put",       "one",     "cached",      [2,    3,       0,     0,    223]],
  ["put",       "default", "cached",      [3,    3,       0,     0,    243]],
  ["put",       "quorum",  "cached",      [3,    3,       0,     0,    243]],
  ["put",       "default", "absent",      [3,    3,       0,     0,    243]],
  ["delete",    "default", "cached",      [3,    3,       0,     0,    243]],
  ["touch",     "default", "cached",      [6,    9,       0,     0,    625]],
  ["touch",     "default", "absent",      [1,    0,       0,     0,    66]],
  ["increment", "default", "cached",      [6,    9,       0,     0,    621]],
  ["increment", "default", "absent",      [6,    9,       0,     0,    621]],
  ["patch",     "default", "cached",      [6,    9,       0,     0,    621]],
  ["modify",    "default", "cached",      [6,    9,       0,     0,    625]],
  ["create",    "default", "absent",      [6,    9,       0,     0,    625]],
  ["create",    "default", "cached",      [1,    0,       0,     0,    64]],
  ["get",       "one",     "on disk",     [0,    0,       1,     1,    42]],
  ["get",       "default", "on disk",     [1,    0,       2,     2,    81]],
  ["get",       "default", "not on disk", [1,    0,       3,     3,    97]],
  ["put",       "default", "on disk",     [3,    3,       3,     3,    291]],
  ["touch",     "default", "on disk",     [6,    9,       9,     12,   794]],
  ["increment", "default", "not on disk", [6,    9,       10,    12,   805]],
];

/** Requests for several keys at the default level. Each has a prefix with only these keys. */
interface BulkRequest {
  keyCount: number;
  state: KeyState;
  run(coordinator: RequestCoordinator, keys: string[], prefix: string): Promise<unknown>;
}

const BULK_REQUESTS = {
  transaction: {
    keyCount: 3,
    state: "absent",
    run: (coordinator, keys) => coordinator.transact(keys.map(OPERATIONS.create)),
  },
  "prefix delete": {
    keyCount: 100,
    state: "cached",
    run: (coordinator, _keys, prefix) => deletePrefix(coordinator, prefix),
  },
} satisfies Record<string, BulkRequest>;

// prettier-ignore
const BULK_BUDGETS: [keyof typeof BULK_REQUESTS, Cost][] = [
  //                 RPCs  commits  reads  rows  promises
  ["transaction",   [12,   15,      0,     0,    1226]],
  ["prefix delete", [4,    3,       0,     0,    2779]],
];

/**
 * Background work mostly adds to a count, and rarely shares a step, so the second lowest counts.
 */
const SAMPLE_COUNT = 6;
const STARTUP_MS = 10_000;
const LOAD_MS = 2_500;
const SETTLE_MS = 50;

describe("The cost of an operation on three nodes", () => testBudgets(3));

describe("The cost of a routed operation on nine nodes in groups", () =>
  testBudgets(9, [..."aaabbbccc"]));

function testBudgets(size: number, groups?: string[]): void {
  let cluster: LiveCluster;
  let commitCount = 0;
  let wereCachesComplete = true;

  before(async () => {
    cluster = new LiveCluster();
    await cluster.addBalanced(size, groups);
    await sleep(STARTUP_MS);
    cluster.nodes.forEach(({ map }) => map.on("commit", () => commitCount++));
    // Without a delay, two steps of one operation could share a commit or a read by chance.
    cluster.network.intercept = () => sleep(5);
  });
  after(() => cluster[Symbol.asyncDispose]());

  /** Returns keys that a client would route to the first node. */
  function routedKeys(prefix: string, count: number): string[] {
    const { id, replicator } = cluster.nodes[0] as LiveNode;
    return Array.from({ length: 20 * count }, (_, index) => `${prefix}/${index}`)
      .filter((key) => replicator.membership.preferenceList(partitionOf(key)).includes(id))
      .slice(0, count);
  }

  async function prepareKeys(keys: string[], state: KeyState): Promise<void> {
    if (state === "cached" || state === "on disk") {
      const entries = keys.map((key) => createEntry({ key, value: VALUE }, Date.now()));
      await Promise.all(cluster.nodes.slice(0, 3).map(({ map }) => map.merge(entries)));
    }
    await prepareCaches({ isComplete: state === "cached" || state === "absent" });
  }

  async function prepareCaches({ isComplete }: { isComplete: boolean }): Promise<void> {
    if (isComplete && wereCachesComplete) {
      return;
    }
    wereCachesComplete = isComplete;

    for (const { map } of cluster.nodes) {
      // The map's type hides these methods of its cache.
      const cache = map.cache as unknown as { clear(): void; keepsAllHeaders(): boolean };
      cache.keepsAllHeaders = () => isComplete;
      if (!isComplete) {
        cache.clear();
      }
    }
    await sleep(isComplete ? LOAD_MS : 0);
  }

  async function measure(
    run: (coordinator: RequestCoordinator) => Promise<unknown>,
  ): Promise<Cost> {
    const { coordinator } = (cluster.nodes[0] as LiveNode).replicator;
    const reads = mock.method(MemoryLevel.prototype, "getMany").mock;
    cluster.network.rpcs.length = 0;
    commitCount = 0;
    let promiseCount = 0;
    const stopCounting = promiseHooks.onInit(() => promiseCount++) as () => void;

    try {
      await run(coordinator).catch(rethrowUnlessRefusal);
      await sleep(SETTLE_MS);
    } finally {
      stopCounting();
      reads.restore();
    }
    const rows = reads.calls.flatMap((call) => call.arguments[0] as string[]);
    return [cluster.network.rpcs.length, commitCount, reads.callCount(), rows.length, promiseCount];
  }

  for (const [row, [name, level, state, budget]] of BUDGETS.entries()) {
    it(`equals its budget: ${name} at the ${level} level, of a key that is ${state}`, async () => {
      const options = level === "default" ? {} : { r: level, w: level };
      const keys = routedKeys(`${row}`, SAMPLE_COUNT);
      await prepareKeys(keys, state);

      const samples: Cost[] = [];
      for (const operation of keys.map<Operation>(OPERATIONS[name])) {
        const run = (coordinator: RequestCoordinator) => coordinator.execute(operation, options);
        if (state === "cached") {
          await measure(run);
          await measure(run);
        }
        samples.push(await measure(run));
      }

      expect(secondLowest(samples)).to.deep.equal(budget);
    });
  }

  for (const [name, budget] of BULK_BUDGETS) {
    const { keyCount, state, run } = BULK_REQUESTS[name];
    // A list asks every group, so routing cannot keep its cost.
    if (name === "prefix delete" && groups !== undefined) {
      continue;
    }

    it(`equals its budget: a ${name} of ${keyCount} keys that are ${state}`, async () => {
      const samples: Cost[] = [];
      while (samples.length < SAMPLE_COUNT) {
        const prefix = `${name}/${samples.length}`;
        const keys = routedKeys(prefix, keyCount);
        await prepareKeys(keys, state);
        samples.push(await measure((coordinator) => run(coordinator, keys, prefix)));
      }

      expect(secondLowest(samples)).to.deep.equal(budget);
    });
  }
}

/** Makes the calls with which the server deletes a prefix that fits into one slice. */
async function deletePrefix(coordinator: RequestCoordinator, prefix: string): Promise<unknown> {
  const { entries } = await coordinator.list(
    { prefix, after: "", limit: 1_000, includeValues: false, r: "quorum", repairsDeletes: true },
    new ClientRequest({ priority: "paced" }),
  );

  const runs = entries.map(({ key }) => [OPERATIONS.delete(key)] as const);
  const request = new ClientRequest({ priority: "unpaced" });
  return coordinator.paceWrites(() =>
    Promise.all(coordinator.executeAll(runs, { w: "quorum", request })),
  );
}

function secondLowest(samples: Cost[]): (number | undefined)[] {
  const [first = []] = samples;
  return first.map(
    (_, column) => samples.map((each) => each[column] ?? 0).sort((a, b) => a - b)[1],
  );
}

function rethrowUnlessRefusal(error: unknown): void {
  if (!hasCode(error, "precondition-failed", "not-found")) {
    throw error;
  }
}
