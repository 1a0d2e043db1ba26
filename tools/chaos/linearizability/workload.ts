// The workload looks for three kinds of violation.
//
// - Ordering errors need overlapping operations, so writers and readers contend for one hot key.
// - Lost writes need keys that are not overwritten at once, so the hot key changes regularly and
//   readers keep revisiting the earlier ones.
// - A new-old inversion needs a write that has reached only a minority, a read that sees it, and a
//   later read that does not. That is rare by chance, so probers attempt exactly this sequence.
import { randomInt } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import { type Cluster, type NodeProcess, sample } from "@dnd/harness";
import type { History, Invocation } from "./history.ts";

const WRITERS = 3;
const READERS = 6;
const PROBERS = 3;
const WRITES_PER_KEY = 20;
const DELETE_PROBABILITY = 0.25;
const COLD_READ_PROBABILITY = 0.1;
/** Too large to be replicated during the `mtu` fault. */
const PROBE_SIZE_BYTES = 2000;

/**
 * Timeouts are multiples of the average latency. On a machine of any speed most operations then
 * succeed, while some writes expire midway, which produces every `outcome`.
 */
const TIMEOUT_FACTORS = [1, 4, 8, 8];
const INITIAL_LATENCY_MS = 200;
const LATENCY_SMOOTHING = 0.02;
const FAILURE_BACKOFF_MS = 10;
const FINAL_READ_TIMEOUT_MS = 30_000;

/** Concurrent clients that send quorum operations to random coordinators. */
export class Workload {
  readonly #cluster: Cluster;
  readonly #history: History;
  #writes = 0;
  #probes = 0;
  #averageLatencyMs = INITIAL_LATENCY_MS;

  constructor(cluster: Cluster, history: History) {
    this.#cluster = cluster;
    this.#history = history;
  }

  /** The moving average over successful operations. */
  get averageLatencyMs(): number {
    return this.#averageLatencyMs;
  }

  /** Runs all clients until the signal is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    const runClient = async (client: number) => {
      while (!signal.aborted) {
        if (client < WRITERS) {
          await this.#write(client);
        } else if (client < WRITERS + READERS) {
          await this.#read(client);
        } else {
          await this.#probe(client);
        }
      }
    };

    const length = WRITERS + READERS + PROBERS;
    await Promise.all(Array.from({ length }, (_, client) => runClient(client)));
  }

  /** Reads every key once more. The cluster has recovered, so no read may fail. */
  async readAllKeys(): Promise<void> {
    // The clients share this iterator, so each key goes to one of them.
    const keys = new Set(this.#history.operations.map(({ key }) => key)).values();

    const runClient = async (node: NodeProcess, client: number) => {
      for (const key of keys) {
        const read: Invocation = { client, type: "get", key, timeoutMs: FINAL_READ_TIMEOUT_MS };
        const { outcome, error } = await this.#history.execute(node, read);
        if (outcome !== "ok") {
          throw new Error(`Cannot read ${key} via ${node.name} after recovery: ${error}`);
        }
      }
    };

    await Promise.all(this.#cluster.nodes.map(runClient));
  }

  get #hotKeyIndex(): number {
    return Math.floor(this.#writes / WRITES_PER_KEY);
  }

  async #write(client: number): Promise<void> {
    this.#writes++;
    const key = `key${this.#hotKeyIndex}`;

    if (Math.random() < DELETE_PROBABILITY) {
      await this.#execute({ client, type: "delete", key });
    } else {
      await this.#execute({ client, type: "put", key, value: `v${this.#writes}` });
    }
  }

  async #read(client: number): Promise<void> {
    const isCold = Math.random() < COLD_READ_PROBABILITY;
    const index = isCold ? randomInt(this.#hotKeyIndex + 1) : this.#hotKeyIndex;

    await this.#execute({ client, type: "get", key: `key${index}` });
  }

  /** Writes a new key, then reads it through the same coordinator and through a different one. */
  async #probe(client: number): Promise<void> {
    const key = `probe${this.#probes++}`;
    const node = sample(this.#cluster.nodes);
    const otherNode = sample(this.#cluster.nodes.filter((other) => other !== node));
    const sizeBytes = PROBE_SIZE_BYTES;

    await this.#execute({ client, type: "put", key, value: key, sizeBytes }, node);
    await this.#execute({ client, type: "get", key }, node);
    await this.#execute({ client, type: "get", key }, otherNode);
  }

  async #execute(
    request: Omit<Invocation, "timeoutMs">,
    node = sample(this.#cluster.nodes),
  ): Promise<void> {
    const timeoutMs = Math.ceil(sample(TIMEOUT_FACTORS) * this.#averageLatencyMs);
    const operation = await this.#history.execute(node, { ...request, timeoutMs });

    if (operation.outcome === "ok") {
      const latencyMs = (operation.returnNs - operation.callNs) / 1e6;
      this.#averageLatencyMs += LATENCY_SMOOTHING * (latencyMs - this.#averageLatencyMs);
    } else {
      await setTimeout(FAILURE_BACKOFF_MS);
    }
  }
}
