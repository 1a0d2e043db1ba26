// The workload looks for four kinds of violation.
//
// - Ordering errors need overlapping operations, so writers and readers contend for one hot key.
// - Lost writes need keys that are not overwritten at once, so the hot key changes regularly and
//   readers keep revisiting the earlier ones.
// - A new-old inversion needs a write that has reached only a minority, a read that sees it, and a
//   later read that does not. That is rare by chance, so probers attempt exactly this sequence.
// - A second winner needs coordinators that disagree, so racers send the same read-modify-write
//   through every node at the same moment.
import { setTimeout } from "node:timers/promises";
import { type Cluster, type NodeProcess, sample } from "@dnd/harness";
import type { Call, History, Operation } from "./history.ts";
import type { Invocation } from "./requests.ts";

const WRITERS = 4;
const READERS = 3;
const PROBERS = 3;
const RACERS = 3;
/** Bounds the checker's search. Each write also takes one of the 53 bits of a safe integer. */
const WRITES_PER_KEY = 24;
/** How many operations a writer sends in one request. More than one make a batch. */
const REQUEST_SIZES = [1, 1, 1, 1, 2, 3];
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

const COMMON_TYPES = ["get", "put", "delete", "create"] as const;
const COUNTER_UPDATES = ["increment", "compare-and-set", "compare-and-delete"] as const;
/**
 * An increment needs a number and a patch needs an object, so each key is a counter or a document.
 * Documents get no comparisons: the model knows a version by its value, which a touch keeps.
 */
const DOCUMENT_UPDATES = ["patch", "touch"] as const;
const DOCUMENT_PROBABILITY = 0.4;

/** What the clients know about one key. */
class Key {
  readonly name: string;
  readonly #isDocument = Math.random() < DOCUMENT_PROBABILITY;
  writes = 0;
  /** The value that was reported last, which may be stale by now. */
  #lastSeen: Pick<Invocation, "expected" | "ifMatch"> | undefined;

  constructor(name: string) {
    this.name = name;
  }

  /** The read-modify-writes that apply to this key once it exists. */
  get updateTypes(): readonly Invocation["type"][] {
    return this.#isDocument ? DOCUMENT_UPDATES : COUNTER_UPDATES;
  }

  /** Returns a new operation. A comparison becomes a create until there is a version to compare. */
  invoke(type: Invocation["type"]): Invocation {
    const key = this.name;
    if (type === "get" || type === "touch") {
      return { type, key };
    }

    const isComparison = type === "compare-and-set" || type === "compare-and-delete";
    if (isComparison && this.#lastSeen === undefined) {
      return this.invoke("create");
    }

    const bit = 2 ** this.writes++;
    const operand = type === "delete" || type === "compare-and-delete" ? undefined : bit;
    return {
      type,
      key,
      operand,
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

/** Concurrent clients that send quorum operations to random coordinators. */
export class Workload {
  readonly #cluster: Cluster;
  readonly #history: History;
  readonly #keys: Key[] = [];
  #hotKey = this.#createKey("hot");
  #averageLatencyMs = INITIAL_LATENCY_MS;

  constructor(cluster: Cluster, history: History) {
    this.#cluster = cluster;
    this.#history = history;
  }

  /** The moving average over successful requests. */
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

  /** Runs all clients until the signal is aborted. */
  async #run(signal: AbortSignal): Promise<void> {
    type Role = (client: number) => Promise<void>;
    const roles = [
      ...Array<Role>(WRITERS).fill((client) => this.#write(client)),
      ...Array<Role>(READERS).fill((client) => this.#read(client)),
      ...Array<Role>(PROBERS).fill((client) => this.#probe(client)),
      ...Array<Role>(RACERS).fill((client) => this.#race(client)),
    ];

    const runClient = async (role: Role, client: number) => {
      while (!signal.aborted) {
        await role(client);
      }
    };
    await Promise.all(roles.map(runClient));
  }

  /** Reads every key once more. The cluster has recovered, so no read may fail. */
  async #readAllKeys(): Promise<void> {
    // The clients share this iterator, so each key goes to one of them.
    const keys = this.#keys.values();

    const runClient = async (node: NodeProcess, client: number) => {
      for (const key of keys) {
        const call = { client, node, timeoutMs: FINAL_READ_TIMEOUT_MS };
        const [read] = await this.#history.execute([key.invoke("get")], call);
        if (read?.outcome !== "ok") {
          throw new Error(
            `Cannot read ${key.name} via ${node.name} after recovery: ${read?.error}`,
          );
        }
      }
    };

    await Promise.all(this.#cluster.nodes.map(runClient));
  }

  #createKey(prefix: string): Key {
    const key = new Key(`${prefix}${this.#keys.length}`);
    this.#keys.push(key);
    return key;
  }

  async #write(client: number): Promise<void> {
    if (this.#hotKey.writes >= WRITES_PER_KEY) {
      this.#hotKey = this.#createKey("hot");
    }

    const choices = [...COMMON_TYPES, ...this.#hotKey.updateTypes];
    const types = Array.from({ length: sample(REQUEST_SIZES) }, () => sample(choices));
    await this.#execute(this.#hotKey, types, { client });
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

  /** Sends one request, by default through a random node and with a random timeout. */
  async #execute(
    key: Key,
    types: readonly Invocation["type"][],
    call: Partial<Call> & Pick<Call, "client">,
  ): Promise<void> {
    const node = sample(this.#cluster.nodes);
    const timeoutMs = Math.ceil(sample(TIMEOUT_FACTORS) * this.#averageLatencyMs);
    const invocations = types.map((type) => key.invoke(type));

    const startedAt = performance.now();
    const operations = await this.#history.execute(invocations, { node, timeoutMs, ...call });
    operations.forEach((operation) => key.observe(operation));

    if (operations.every(({ error }) => error === undefined)) {
      const latencyMs = performance.now() - startedAt;
      this.#averageLatencyMs += LATENCY_SMOOTHING * (latencyMs - this.#averageLatencyMs);
    } else {
      await setTimeout(FAILURE_BACKOFF_MS);
    }
  }
}
