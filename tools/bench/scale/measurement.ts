import { loadavg } from "node:os";
import { anonymousMegabytes, becomesTrue, type NodeProcess } from "@dnd/harness";

const SAMPLE_INTERVAL_MS = 50;

/** Times one operation from its construction, and watches the nodes that take part in it. */
export class Measurement {
  readonly #name: string;
  readonly #startedAt = performance.now();
  readonly #peakMegabytes = new Map<NodeProcess, number>();
  readonly #sampler = setInterval(() => this.#sample(), SAMPLE_INTERVAL_MS).unref();

  constructor(name: string) {
    this.#name = name;
  }

  /** Includes a node in the report. Its stalls count from its start. */
  watch(node: NodeProcess): void {
    this.#peakMegabytes.set(node, 0);
  }

  /** Ends the measurement and prints it. Returns its duration in seconds. */
  report(): number {
    const seconds = (performance.now() - this.#startedAt) / 1000;
    clearInterval(this.#sampler);
    this.#sample();

    console.log(
      `${this.#name}: ${seconds.toFixed(1)} s (load average ${loadavg()[0]?.toFixed(1)})`,
    );
    for (const [node, megabytes] of this.#peakMegabytes) {
      const stall = `longest stall ${node.longestStallMs.toFixed()} ms`;
      console.log(`  ${node.name}: peak memory ${megabytes.toFixed()} MB, ${stall}`);
    }
    return seconds;
  }

  #sample(): void {
    for (const [node, peak] of this.#peakMegabytes) {
      this.#peakMegabytes.set(node, Math.max(peak, anonymousMegabytes(node.pid)));
    }
  }
}

/** Waits until a node is ready and, if `keyCount` is given, stores exactly that many keys. */
export async function waitForNode(node: NodeProcess, keyCount?: number): Promise<void> {
  const isDone = async () => {
    node.assertRunning();
    const { ready, keys } = await node.client.cluster();
    return ready && (keyCount === undefined || keys === keyCount);
  };
  await becomesTrue(isDone, { timeoutMs: Infinity });
}
