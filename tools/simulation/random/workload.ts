// The clients of a random run. Each family of keys tests a different guarantee:
//
//     plain/*      written and deleted at `one` or without a level: no acknowledged write is lost
//     permanent/*  like plain keys, but never deleted: no read or scan reports them as absent
//     race/*       operations of every kind, in competition, at `quorum` or without a level:
//                  those that are not degraded are linearizable
//     session/*    touched and saved concurrently: a read-modify-write never undoes a later write
//     expiring/*   counters whose TTL outlasts the run: no clock makes them start over
//     outage/*     written once, and then incremented: a degraded write erases no later update
//
// Half of the writes of race/* and expiring/* come from clients that repeat them on other nodes.
import type { RequestCoordinator, ScanRequest } from "@dnd/replication";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import { tolerateFault } from "../cluster/errors.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { assertFitForClients } from "../cluster/registers.ts";
import { randomClient, type RepeatingClient } from "../history/repeating_client.ts";
import { invariant } from "../invariant_violation.ts";
import { chance, pick, randomInt } from "../prng.ts";
import { putOrDelete } from "../scenarios/fixtures.ts";
import { HOUR_MS, MINUTE_MS, sleep } from "../virtual_time.ts";
import type { Checker } from "./checker.ts";

// There are few keys, so that clients often conflict.
const PLAIN_KEYS = numberedKeys("plain", 20);
const PERMANENT_KEYS = numberedKeys("permanent", 5);
const EXPIRING_KEYS = numberedKeys("expiring", 5);
const INITIAL_COUNT = 1_000;

/** Some clients give up in the middle of a consensus round. */
const RACE_TIMEOUTS_MS = [60, 150, 1_000, 1_000, 1_000, 7_000];

/** Above the usual MTU, and up to more than the narrowest link carries within an RPC timeout. */
const LARGE_VALUE_SIZES = [3_000, 3_000, 3_000, 20_000, 200_000];

const REPEATING_CLIENT_COUNT = 8;
const MAX_THINK_TIME_MS = 100;
const HOT_KEY_INTERVAL_MS = 10;
const REBALANCE_TIMEOUT_MS = 5 * MINUTE_MS;

export class Workload {
  readonly #cluster: SimulatedCluster;
  readonly #checker: Checker;
  readonly #repeatingClients: readonly RepeatingClient[];
  #hasCreatedPermanentKeys = false;

  constructor(cluster: SimulatedCluster, checker: Checker) {
    this.#cluster = cluster;
    this.#checker = checker;
    this.#repeatingClients = Array.from({ length: REPEATING_CLIENT_COUNT }, () =>
      randomClient(() => cluster.nodes),
    );
  }

  /** Writes the permanent keys to all replicas. From then on, every read must find them. */
  async createPermanentKeys(): Promise<void> {
    for (const key of PERMANENT_KEYS) {
      const { entry } = await this.#randomCoordinator().execute(
        { op: "put", key, value: randomValue() },
        { w: "all" },
      );
      this.#checker.recordQuorumWrite(entry);
    }
    for (const key of EXPIRING_KEYS) {
      const options = { w: "all", ttlMs: 3 * HOUR_MS } as const;
      await this.#randomCoordinator().execute({ op: "increment", key, by: INITIAL_COUNT }, options);
    }
    this.#hasCreatedPermanentKeys = true;
  }

  /**
   * Runs one client, which sends one request at a time to a random node. It ends the simulation if
   * a response breaks a guarantee, or is an error that no fault explains.
   */
  async runClient(durationMs: number): Promise<void> {
    const endsAt = Date.now() + durationMs;

    while (Date.now() < endsAt) {
      await sleep(randomInt(MAX_THINK_TIME_MS));
      await this.#runOperation(pick(this.#cluster.nodes)).catch(tolerateFault);
    }
  }

  /**
   * Writes one key continuously until rebalancing has finished. All nodes must be up.
   *
   * @throws {InvariantViolation} if rebalancing does not finish
   */
  async writeHotKeyUntilRebalanced(): Promise<void> {
    const deadline = Date.now() + REBALANCE_TIMEOUT_MS;

    while (this.#cluster.nodes.some(({ replicator }) => replicator.status.pendingPartitions > 0)) {
      invariant(Date.now() <= deadline, "Rebalancing did not finish under continuous writes");
      await sleep(HOT_KEY_INTERVAL_MS);

      const write = this.#randomCoordinator().execute({
        op: "put",
        key: "hot",
        value: randomValue(),
      });
      // A write may fail while its partition is being transferred.
      this.#checker.trackPlainWrite(write).catch(tolerateFault);
    }
  }

  async #runOperation(node: SimulatedNode): Promise<void> {
    if (!node.isUp) {
      return;
    }

    if (chance(1 / 6)) {
      await this.#raceQuorumOperations(node);
    } else if (chance(1 / 50)) {
      await (chance(1 / 2) ? this.#list(node) : this.#scan());
    } else if (chance(1 / 10)) {
      await this.#checker.outageCounters.write(node);
    } else if (chance(1 / 8)) {
      await this.#raceSession();
    } else if (this.#hasCreatedPermanentKeys && chance(1 / 8)) {
      await this.#increment(node);
    } else {
      const key = pick(chance(1 / 2) ? PERMANENT_KEYS : PLAIN_KEYS);
      await (chance(1 / 2) ? this.#plainWrite(node, key) : this.#plainRead(node, key));
    }
  }

  async #plainWrite({ replicator }: SimulatedNode, key: string): Promise<void> {
    const isDelete = !PERMANENT_KEYS.includes(key) && chance(1 / 3);
    const value = isDelete ? undefined : skewedValue();
    const write = replicator.coordinator.execute(putOrDelete(key, value), { w: randomWeakLevel() });
    await this.#checker.trackPlainWrite(write);
  }

  async #plainRead({ id, replicator }: SimulatedNode, key: string): Promise<void> {
    const entry = await replicator.coordinator.execute(
      { op: "get", key },
      { r: randomWeakLevel() },
    );
    if (this.#hasCreatedPermanentKeys && PERMANENT_KEYS.includes(key)) {
      invariant(entry !== undefined, `${id} reported "${key}" as absent`);
    }
  }

  /** Sends a few operations at once. Those through the same node may share a consensus round. */
  async #raceQuorumOperations(node: SimulatedNode): Promise<void> {
    const nodes = [node, pick([node, ...this.#cluster.nodes]), pick(this.#cluster.nodes)];
    const calls = nodes
      .filter(({ isUp }) => isUp)
      .map((coordinator) =>
        this.#checker.race.call(coordinator, pick(RACE_TIMEOUTS_MS), this.#drawRepeatingClient()),
      );
    await Promise.all(calls);
  }

  async #list({ replicator }: SimulatedNode): Promise<void> {
    const request = { prefix: "", after: "", limit: 1_000, includeValues: false };
    (await replicator.coordinator.list(request)).entries.forEach(assertFitForClients);
  }

  /** Requests each page from another node. */
  async #scan(): Promise<void> {
    const expected = this.#hasCreatedPermanentKeys ? PERMANENT_KEYS : [];
    const options = { r: pick(["one", "prefer-quorum", "quorum"] as const) };
    const keys: string[] = [];

    let position: number | undefined = 0;
    while (position !== undefined) {
      const request: ScanRequest = { prefix: "p", position, count: 10 };
      const page = await this.#randomCoordinator().scan(request, options);
      keys.push(...page.keys);
      position = page.next;
    }

    const isComplete = expected.every((key) => keys.includes(key));
    const description = `A scan at ${options.r} returned ${keys.join(", ")}`;
    invariant(isComplete && new Set(keys).size === keys.length, description);
  }

  async #increment({ replicator }: SimulatedNode): Promise<void> {
    const key = pick(EXPIRING_KEYS);
    const increment = { op: "increment", key, by: 1 } as const;
    const client = this.#drawRepeatingClient();
    const { entry } = await (client === undefined
      ? replicator.coordinator.execute(increment, { w: "quorum" })
      : client.write(increment, { w: "quorum", timeoutMs: pick(RACE_TIMEOUTS_MS) }));

    const count = Number(Buffer.from(entry.value ?? []).toString());
    invariant(count > INITIAL_COUNT, `"${key}" expired early: an increment returned ${count}`);
    this.#checker.recordQuorumWrite(entry);
  }

  /** Races touches and a conditional write against a save or a logout, which must prevail. */
  async #raceSession(): Promise<void> {
    const key = `session/${randomInt(2 ** 32)}`;
    const write = (value: Uint8Array | undefined) =>
      this.#randomCoordinator().execute(putOrDelete(key, value), { w: "quorum" });
    const { entry } = await write(skewedValue());

    const refresh = async () => {
      await sleep(randomInt(50));
      const update = { key, value: skewedValue() };
      await this.#randomCoordinator().execute(
        { op: "put", ...update, ifMatch: entry.version },
        { w: "one" },
      );
      await this.#randomCoordinator().execute({ op: "touch", key }, { w: "one" });
    };
    // These may fail or execute late. Neither may affect the final value.
    this.#randomCoordinator().execute({ op: "touch", key }).catch(tolerateFault);
    refresh().catch(tolerateFault);

    const isLogout = chance(1 / 2);
    const finalValue = isLogout ? undefined : randomValue();
    await write(finalValue);
    this.#checker.recordFinalValue(key, finalValue);
  }

  /** Returns undefined for a call that is to be sent only once. */
  #drawRepeatingClient(): RepeatingClient | undefined {
    return chance(1 / 2) ? pick(this.#repeatingClients) : undefined;
  }

  /** @throws {Error} if the chosen node is down */
  #randomCoordinator(): RequestCoordinator {
    return pick(this.#cluster.nodes).replicator.coordinator;
  }
}

/** Whether clients write a key without a strict quorum while faults are injected. */
export function isWrittenPlainly(key: string): boolean {
  return PLAIN_KEYS.includes(key) || PERMANENT_KEYS.includes(key);
}

/** Returns a level that works without a majority. */
function randomWeakLevel(): "one" | undefined {
  return chance(1 / 2) ? "one" : undefined;
}

function numberedKeys(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}/${index}`);
}

function randomValue(): Uint8Array {
  return Buffer.from(`value ${randomInt(1_000_000)}`);
}

/** Returns a value that is usually tiny, and sometimes large. */
function skewedValue(): Uint8Array {
  return chance(1 / 8) ? Buffer.alloc(pick(LARGE_VALUE_SIZES), randomValue()) : randomValue();
}
