// The workload looks for five kinds of violation on single keys. transaction_roles.ts adds more.
//
// - Ordering errors need overlapping operations, so writers and readers contend for one hot key.
// - Lost writes need keys that are not overwritten at once, so the hot key changes regularly and
//   readers keep revisiting the earlier ones.
// - A new-old inversion needs a write that has reached only a minority, a read that sees it, and a
//   later read that does not. That is rare by chance, so probers attempt exactly this sequence.
// - A second winner needs coordinators that disagree, so racers send the same read-modify-write
//   through every node at the same moment.
// - A call that @dnd/client applies twice is soon overwritten on the hot key, so owners also work
//   on keys of their own, where every later result depends on it.
//
// The operations on half of the keys name no level. A degraded write exempts its key from the
// check, so the other half use `quorum`, or a partition would leave no contended key to check.
import { setTimeout } from "node:timers/promises";
import { type Cluster, type NodeProcess, sample } from "@dnd/harness";
import { Application, CLIENT_PROFILES } from "./client_calls.ts";
import type { Call, History } from "./history.ts";
import { Key, KeyGroup } from "./keys.ts";
import type { Invocation, Target } from "./requests.ts";
import { type Role, TransactionRoles } from "./transaction_roles.ts";

const WRITERS = 4;
const READERS = 3;
const PROBERS = 3;
const RACERS = 3;
/** These use @dnd/client. They are separate, so that a slow call holds up no plain request. */
const APPLICATION_WRITERS = 4;
const APPLICATION_RACERS = 1;
const OWNERS = 5;
/** How many operations a writer sends in one request. More than one make a batch. */
const REQUEST_SIZES = [1, 1, 1, 1, 2, 3];
const CALL_SIZES = [1, 1, 1, 2, 3, 5];
const COLD_READ_PROBABILITY = 0.2;
/** Too large to be replicated during the `mtu` fault. */
const PROBE_SIZE_BYTES = 2000;

/**
 * Timeouts are multiples of the average latency. On a machine of any speed most operations then
 * succeed, while some writes expire midway, which produces every `outcome`.
 */
const TIMEOUT_FACTORS = [1, 4, 8, 8];
/** Long enough for a coordinator to give up on an unreachable peer, and to try another way. */
const RACE_TIMEOUT_MS = 3000;
const INITIAL_LATENCY_MS = 200;
const LATENCY_SMOOTHING = 0.02;
const FAILURE_BACKOFF_MS = 10;
const FINAL_READ_TIMEOUT_MS = 30_000;

const DEFAULT_LEVEL_PROBABILITY = 0.5;

interface WorkloadOptions {
  /** Whether some operations are calls of `@dnd/client`. Default: true. */
  usesClient?: boolean;
  /** Whether some operations leave their level to the node. Default: true. */
  usesDefaultLevel?: boolean;
  /** Whether some clients work on groups of keys, with transactions. Default: true. */
  usesTransactions?: boolean;
}

/** Concurrent clients that send operations to random nodes, or via `@dnd/client`. */
export class Workload {
  readonly #cluster: Cluster;
  readonly #history: History;
  readonly #applications: Application[];
  readonly #keys: Key[] = [];
  readonly #usesDefaultLevel: boolean;
  readonly #transactionRoles: TransactionRoles | undefined;
  #hotKey: Key;
  #averageLatencyMs = INITIAL_LATENCY_MS;

  constructor(
    cluster: Cluster,
    history: History,
    { usesClient = true, usesDefaultLevel = true, usesTransactions = true }: WorkloadOptions = {},
  ) {
    this.#cluster = cluster;
    this.#history = history;
    this.#usesDefaultLevel = usesDefaultLevel;
    this.#hotKey = this.#createKey("hot");
    const profiles = usesClient ? CLIENT_PROFILES : [];
    this.#applications = profiles.map((profile) => new Application(cluster, profile));

    if (usesTransactions) {
      this.#transactionRoles = new TransactionRoles({
        cluster,
        history,
        applications: this.#applications,
        createGroup: (prefix) => this.#createGroup(prefix),
        randomTimeoutMs: () => this.#randomTimeoutMs(),
      });
    }
  }

  /** The moving average over successful plain requests. */
  get averageLatencyMs(): number {
    return this.#averageLatencyMs;
  }

  /** Runs the clients during an experiment, which must leave the cluster ready for a last read. */
  async runDuring(experiment: () => Promise<void>): Promise<void> {
    const stop = new AbortController();
    const clients = this.#run(stop.signal);

    try {
      await experiment();
    } finally {
      stop.abort();
      await clients;
    }
    await this.#readAllKeys();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#applications.map((application) => application.close()));
  }

  /** Runs all clients until the signal is aborted. */
  async #run(signal: AbortSignal): Promise<void> {
    const roles = [
      ...Array<Role>(WRITERS).fill((client) => this.#write(client)),
      ...Array<Role>(READERS).fill((client) => this.#read(client)),
      ...Array<Role>(PROBERS).fill((client) => this.#probe(client)),
      ...Array<Role>(RACERS).fill((client) => this.#race(client)),
      ...(this.#transactionRoles?.list(signal) ?? []),
    ];
    if (this.#applications.length > 0) {
      roles.push(
        ...Array<Role>(APPLICATION_WRITERS).fill((client) => this.#writeAsApplication(client)),
        ...Array<Role>(APPLICATION_RACERS).fill((client) => this.#raceAsApplications(client)),
        ...Array<Role>(OWNERS).fill((client) => this.#own(client, signal)),
      );
    }

    const runClient = async (role: Role, client: number) => {
      while (!signal.aborted) {
        await role(client);
      }
    };
    await Promise.all(roles.map(runClient));
  }

  /** Reads every key once more. The cluster has recovered, so no read may fail or degrade. */
  async #readAllKeys(): Promise<void> {
    // The clients share this iterator, so each key goes to one of them.
    const keys = this.#keys.values();

    const runClient = async (node: NodeProcess, client: number) => {
      for (const key of keys) {
        const call = { client, node, timeoutMs: FINAL_READ_TIMEOUT_MS };
        const [read] = await this.#history.execute([key.invoke("get")], call);
        if (read?.outcome !== "ok") {
          throw new Error(
            `Cannot read ${key.name} via ${node.name} after recovery: ${read?.error ?? read?.outcome}`,
          );
        }
      }
    };

    await Promise.all(this.#cluster.nodes.map(runClient));
  }

  #createKey(prefix: string): Key {
    const key = new Key(`${prefix}${this.#keys.length}`, this.#randomLevel());
    this.#keys.push(key);
    return key;
  }

  #createGroup(prefix: string): KeyGroup {
    const group = new KeyGroup(`${prefix}-group${this.#keys.length}`, this.#randomLevel());
    this.#keys.push(...group.keys);
    return group;
  }

  #randomLevel(): Invocation["level"] {
    const isDefault = this.#usesDefaultLevel && Math.random() < DEFAULT_LEVEL_PROBABILITY;
    return isDefault ? undefined : "quorum";
  }

  #randomTimeoutMs(): number {
    return Math.ceil(sample(TIMEOUT_FACTORS) * this.#averageLatencyMs);
  }

  #writableHotKey(): Key {
    if (this.#hotKey.isExhausted) {
      this.#hotKey = this.#createKey("hot");
    }
    return this.#hotKey;
  }

  async #write(client: number): Promise<void> {
    const key = this.#writableHotKey();
    await this.#execute(key, key.randomTypes(sample(REQUEST_SIZES)), { client });
  }

  async #read(client: number): Promise<void> {
    const isCold = Math.random() < COLD_READ_PROBABILITY;
    await this.#execute(isCold ? sample(this.#keys) : this.#hotKey, ["get"], { client });
  }

  /** Writes a new key, then reads it through the same coordinator and through a different one. */
  async #probe(client: number): Promise<void> {
    const key = this.#createKey("probe");
    const node = sample(this.#cluster.nodes);
    const otherNode = sample(this.#cluster.nodes.filter((other) => other !== node));
    const type = sample(["put", "put", "create"] as const);

    await this.#execute(key, [type], { client, node, sizeBytes: PROBE_SIZE_BYTES });
    await this.#execute(key, ["get"], { client, node });
    await this.#execute(key, ["get"], { client, node: otherNode });
  }

  /** Lets all nodes compete to create a new key, and then to update it. */
  async #race(client: number): Promise<void> {
    const key = this.#createKey("race");
    const update = sample(key.updateTypes);

    for (const type of ["create", update] as const) {
      const compete = (node: NodeProcess) =>
        this.#execute(key, [type], { client, node, timeoutMs: RACE_TIMEOUT_MS });
      await Promise.all(this.#cluster.nodes.map(compete));
    }
  }

  async #writeAsApplication(client: number): Promise<void> {
    const key = this.#writableHotKey();
    const application = sample(this.#applications);
    await this.#record(key, key.randomTypes(sample(CALL_SIZES)), { client, application });
  }

  /** Lets all applications and a plain request compete to create a new key, and to update it. */
  async #raceAsApplications(client: number): Promise<void> {
    const key = this.#createKey("race");
    const update = sample(key.updateTypes);

    for (const type of ["create", update] as const) {
      await Promise.all([
        ...this.#applications.map((application) =>
          this.#record(key, [type], { client, application }),
        ),
        this.#execute(key, [type], { client, timeoutMs: RACE_TIMEOUT_MS }),
      ]);
    }
  }

  /** Works on a new key through one application, with no other writer. */
  async #own(client: number, signal: AbortSignal): Promise<void> {
    const key = this.#createKey("own");
    const application = sample(this.#applications);

    while (!key.isExhausted && !signal.aborted) {
      await this.#record(key, key.randomTypes(sample(CALL_SIZES)), { client, application });
    }
  }

  /** Sends one plain request, by default through a random node and with a random timeout. */
  async #execute(
    key: Key,
    types: readonly Invocation["type"][],
    call: Partial<Target> & Pick<Call, "client">,
  ): Promise<void> {
    const node = sample(this.#cluster.nodes);
    const timeoutMs = this.#randomTimeoutMs();

    const startedAt = performance.now();
    const hasSucceeded = await this.#record(key, types, { node, timeoutMs, ...call });
    if (hasSucceeded) {
      const latencyMs = performance.now() - startedAt;
      this.#averageLatencyMs += LATENCY_SMOOTHING * (latencyMs - this.#averageLatencyMs);
    }
  }

  /** Executes operations, and returns whether all have succeeded. Backs off after a failure. */
  async #record(key: Key, types: readonly Invocation["type"][], call: Call): Promise<boolean> {
    const invocations = types.map((type) => key.invoke(type));
    const operations = await this.#history.execute(invocations, call);
    operations.forEach((operation) => key.observe(operation));

    const hasSucceeded = operations.every(({ error }) => error === undefined);
    if (!hasSucceeded) {
      await setTimeout(FAILURE_BACKOFF_MS);
    }
    return hasSucceeded;
  }
}
