import { anonymousMegabytes, cpuTimeMs, diskBytes, type NodeProcess } from "@dnd/harness";

const COUNTERS = ["cpuMs", "readBytes", "writtenBytes"] as const;
type Counters = Record<(typeof COUNTERS)[number], number>;

export interface Usage extends Counters {
  peakPrivateMegabytes: number;
}

/** Adds up what each node uses, across its restarts. */
export class UsageMeter {
  readonly #countersByPid = new Map<number, Counters>();
  #usageByName: Record<string, Usage> = {};

  sample(nodes: readonly NodeProcess[]): void {
    for (const { name, pid } of nodes) {
      let counters: Counters;
      try {
        counters = { cpuMs: cpuTimeMs(pid), ...diskBytes(pid) };
      } catch {
        // The process has just exited, so the previous sample was its last.
        continue;
      }

      const usage = (this.#usageByName[name] ??= {
        cpuMs: 0,
        readBytes: 0,
        writtenBytes: 0,
        peakPrivateMegabytes: 0,
      });
      for (const counter of COUNTERS) {
        usage[counter] += counters[counter] - (this.#countersByPid.get(pid)?.[counter] ?? 0);
      }
      usage.peakPrivateMegabytes = Math.max(usage.peakPrivateMegabytes, anonymousMegabytes(pid));
      this.#countersByPid.set(pid, counters);
    }
  }

  /** Returns the usage since the previous call, by the name of the node. */
  take(): Record<string, Usage> {
    const usage = this.#usageByName;
    this.#usageByName = {};
    return usage;
  }
}
