// Generates well-formed load with autocannon, and records the responses.
import type { EventEmitter } from "node:events";
import { setTimeout } from "node:timers/promises";
import type { NodeProcess } from "@dnd/harness";
import { requireOnDemand } from "../on_demand.ts";
import { WRITE_TOKEN } from "./requests.ts";
import type { RowContext } from "./row.ts";

/**
 * A connection has one request in flight, and a node rejects none until a delay stands in its
 * queues. With too few connections for that, the load would merely slow down. A low rate uses
 * fewer connections than this target, and rounding can double it.
 */
const TARGET_PACED_CONNECTIONS = 4500;
const PACED_GROUPS = 48;

export interface Workload {
  method: "GET" | "PUT";
  nextPath: () => string;
  body?: Buffer;
}

interface Schedule {
  connections: number;
  /** The requests per second of each connection. */
  connectionRate?: number;
  /** In seconds. */
  duration: number;
  maxOverallRequests?: number;
}

type Autocannon = (
  options: object,
  done: (error?: Error) => void,
) => EventEmitter & { stop(): void };

const autocannon = requireOnDemand("autocannon") as Autocannon;

/** Sends a workload, and accumulates the results of all its runs. */
export class Load {
  readonly acceptedLatenciesMs: number[] = [];
  /** The paths of the PUTs that succeeded. */
  readonly acknowledgedPaths: string[] = [];
  /** The number of 429 responses. */
  rejected = 0;
  rejectedWithoutRetryAfter = 0;
  /** The number of other error responses, timeouts and connection errors. */
  failed = 0;
  /** Autocannon ignores `Connection: close`, so each such response can fail one later request. */
  announcedCloses = 0;

  readonly #signal: AbortSignal;
  readonly #workload: Workload;

  constructor({ signal }: RowContext, workload: Workload) {
    this.#signal = signal;
    this.#workload = workload;
  }

  get accepted(): number {
    return this.acceptedLatenciesMs.length;
  }

  get total(): number {
    return this.accepted + this.rejected + this.failed;
  }

  /** Runs a closed loop: each connection sends a request when its previous one has a response. */
  async run({ url }: NodeProcess, schedule: Schedule): Promise<void> {
    const { method, nextPath, body } = this.#workload;
    const request = {
      method,
      body,
      setupRequest: (template: object, context: object) => {
        const path = nextPath();
        Object.assign(context, { path });
        return { ...template, path };
      },
      onResponse: (
        status: number,
        _body: string,
        context: { path: string },
        headers?: Record<string, string>,
      ) => {
        if (headers?.Connection === "close") {
          this.announcedCloses++;
        }
        if (status < 300 && method === "PUT") {
          this.acknowledgedPaths.push(context.path);
        } else if (status === 429 && !Object.keys(headers ?? {}).some(isRetryAfter)) {
          this.rejectedWithoutRetryAfter++;
        }
      },
    };
    const options = {
      ...schedule,
      ...(schedule.connectionRate === undefined ? {} : { ignoreCoordinatedOmission: true }),
      url,
      headers: { authorization: `Bearer ${WRITE_TOKEN}`, "content-type": "text/plain" },
      requests: [request],
      // A run ends at the first sample after its duration.
      sampleInt: 200,
    };

    this.#signal.throwIfAborted();
    await new Promise<void>((resolve, reject) => {
      const instance = autocannon(options, (error?: Error) => (error ? reject(error) : resolve()));
      this.#signal.addEventListener("abort", () => instance.stop());
      instance.on("reqError", () => this.failed++);
      instance.on("response", (_client, status: number, _bytes, latencyMs: number) => {
        if (status < 300) {
          this.acceptedLatenciesMs.push(latencyMs);
        } else if (status === 429) {
          this.rejected++;
        } else {
          this.failed++;
        }
      });
    });
  }

  /**
   * Approximates an open loop of `rate` requests per second, and returns the number of connections.
   *
   * Autocannon gives each connection a quota per second, and a connection waits for each response.
   * With thousands of connections the quota is so small that the rate is independent of the nodes
   * until a connection's responses take a second in total. Beyond that the rate drops, so check
   * `total`. All connections of a run start their second together, hence the staggered groups.
   */
  async runPaced(
    nodes: readonly NodeProcess[],
    { rate, duration }: { rate: number; duration: number },
  ): Promise<number> {
    const connectionRate = Math.max(1, Math.floor(rate / TARGET_PACED_CONNECTIONS));
    const connections = Math.ceil(rate / connectionRate / PACED_GROUPS);
    const targets = Array.from({ length: PACED_GROUPS / nodes.length }, () => nodes).flat();

    const runs = targets.map(async (node, index) => {
      await setTimeout((index * 1000) / targets.length);
      // Ending just short of a whole second keeps an extra quota from being sent.
      await this.run(node, { connections, connectionRate, duration: duration - 0.3 });
    });
    await Promise.all(runs);
    return connections * targets.length;
  }
}

function isRetryAfter(header: string): boolean {
  return header.toLowerCase() === "retry-after";
}
