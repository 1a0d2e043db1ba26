import { setTimeout } from "node:timers/promises";
import type { NodeProcess } from "@dnd/harness";

const WORKER_COUNT = 3;
const KEYS_PER_WORKER = 10;

/** Limits the request rate, which leaves CPU time for rebalancing and for other tests. */
const THINK_TIME_MS = 100;

/**
 * Clients that repeatedly write a key through one coordinator and read it back through another,
 * both with a quorum. Each key has a single writer, so the read must return that write.
 */
export class QuorumWorkload {
  /** The last acknowledged value of each key. */
  readonly acknowledged = new Map<string, number>();
  readonly failedRequests: string[] = [];
  readonly staleReads: string[] = [];

  readonly #coordinators: Set<NodeProcess>;
  readonly #inFlight = new Set<Promise<void>>();
  readonly #workers: Promise<void>[];
  #isStopped = false;

  /** Starts the clients. */
  constructor(coordinators: readonly NodeProcess[]) {
    this.#coordinators = new Set(coordinators);
    this.#workers = Array.from({ length: WORKER_COUNT }, (_, worker) => this.#runWorker(worker));
  }

  addCoordinator(node: NodeProcess): void {
    this.#coordinators.add(node);
  }

  /** Drains a node as a load balancer would. The node still serves requests as a replica. */
  async removeCoordinator(node: NodeProcess): Promise<void> {
    this.#coordinators.delete(node);
    await Promise.all(this.#inFlight);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#workers);
  }

  async #runWorker(worker: number): Promise<void> {
    for (let sequence = 1; !this.#isStopped; sequence++) {
      const key = `worker${worker}/${sequence % KEYS_PER_WORKER}`;
      const round = this.#writeAndReadBack(key, sequence);

      this.#inFlight.add(round);
      await round;
      this.#inFlight.delete(round);

      await setTimeout(THINK_TIME_MS);
    }
  }

  async #writeAndReadBack(key: string, sequence: number): Promise<void> {
    const writer = this.#coordinatorFor(sequence);
    const reader = this.#coordinatorFor(sequence + 1);

    try {
      await writer.client.put(key, sequence, { w: "quorum" });
      this.acknowledged.set(key, sequence);

      const value = await reader.client.get<number>(key, { r: "quorum" });
      if (value !== sequence) {
        this.staleReads.push(`${reader.name} returned ${value} for ${key}, not ${sequence}`);
      }
    } catch (error) {
      this.failedRequests.push(`${key}: ${(error as Error).message}`);
    }
  }

  #coordinatorFor(sequence: number): NodeProcess {
    const coordinators = [...this.#coordinators];
    return coordinators[sequence % coordinators.length] as NodeProcess;
  }
}
