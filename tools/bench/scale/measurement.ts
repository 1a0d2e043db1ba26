import { readFileSync } from "node:fs";
import { loadavg } from "node:os";
import { pollUntil } from "../measure.ts";
import { fetchClusterInfo, type NodeServer, sendControl } from "../servers.ts";

const SAMPLE_INTERVAL_MS = 50;

/** Polling more often would take CPU time away from the nodes. */
const POLL_INTERVAL_MS = 250;

interface WatchedNode {
  role: string;
  node: NodeServer;
  peakBytes: number;
}

/** Times one operation from its construction, and watches the nodes that take part in it. */
export class Measurement {
  readonly #name: string;
  readonly #startedAt = performance.now();
  readonly #watched: WatchedNode[] = [];
  readonly #sampler = setInterval(() => this.#sample(), SAMPLE_INTERVAL_MS).unref();

  constructor(name: string) {
    this.#name = name;
  }

  /** Includes a node in the report. Its stalls count from its start or its previous report. */
  watch(role: string, node: NodeServer): void {
    this.#watched.push({ role, node, peakBytes: 0 });
  }

  /** Ends the measurement and prints it. */
  async report(): Promise<void> {
    const seconds = (performance.now() - this.#startedAt) / 1000;
    clearInterval(this.#sampler);
    this.#sample();

    console.log(
      `${this.#name}: ${seconds.toFixed(1)} s (load average ${loadavg()[0]?.toFixed(1)})`,
    );
    for (const { role, node, peakBytes } of this.#watched) {
      const stallMs = await sendControl(node, { type: "longest-stall" });
      const megabytes = Math.round(peakBytes / 1e6);
      console.log(
        `  ${role}: peak memory ${megabytes} MB, longest stall ${Math.round(stallMs)} ms`,
      );
    }
  }

  #sample(): void {
    for (const watched of this.#watched) {
      watched.peakBytes = Math.max(watched.peakBytes, anonymousBytesOf(watched.node));
    }
  }
}

/** Waits until a node is ready and, if `keyCount` is given, stores exactly that many keys. */
export function waitForNode(node: NodeServer, { keyCount }: { keyCount?: number } = {}) {
  const isDone = async () => {
    const { ready, keys } = await fetchClusterInfo(node);
    return ready && (keyCount === undefined || keys === keyCount);
  };
  return pollUntil(isDone, { intervalMs: POLL_INTERVAL_MS });
}

/** The resident memory without mapped files, which the kernel can drop whenever it needs to. */
function anonymousBytesOf({ child }: NodeServer): number {
  const status = readFileSync(`/proc/${child.pid}/status`, "utf8");
  return Number(/^RssAnon:\s*(\d+) kB/m.exec(status)?.[1]) * 1024;
}
