// Where keys live, so that a client can send each to one of its replicas (Dynamo, section 6.4).
//
// Each URL reports only its own partitions. The client therefore needs no addresses from the
// cluster, which it might be unable to reach, and would have to trust with its token. The map is
// only advice: any node serves any key, so no call waits for a report or fails for a wrong one.
import { PARTITION_COUNT, type WirePartitions } from "@dnd/api";
import { performance, withTimeout } from "@dnd/async";
import { decodeObject } from "../decode.ts";
import type { Get } from "./health_prober.ts";

const POLL_INTERVAL_MS = 10_000;
const POLL_TIMEOUT_MS = 3_000;

interface Report {
  clusterId: WirePartitions["clusterId"];
  inSync: ReadonlySet<number>;
}

/** The partitions that each of a client's URLs has in sync. */
export class PartitionMap {
  readonly #urls: readonly string[];
  readonly #get: Get;
  readonly #closing: AbortSignal;
  readonly #reports = new Map<string, Report>();
  #polledAt = -Infinity;

  constructor(urls: readonly string[], get: Get, closing: AbortSignal) {
    this.#urls = urls;
    this.#get = get;
    this.#closing = closing;
  }

  /**
   * Whether a node is a replica in the cluster of the client's current node. A new node that was
   * started without seeds has founded its own cluster, and claims every partition.
   */
  isReplica(url: string, partition: number, currentUrl: string): boolean {
    const report = this.#reports.get(url);
    return (
      report?.inSync.has(partition) === true &&
      report.clusterId === this.#reports.get(currentUrl)?.clusterId
    );
  }

  /** Polls in the background, if that is due. Calls drive this, so an idle client has no timer. */
  refresh(currentUrl: string): void {
    const now = performance.now();
    if (now - this.#polledAt >= POLL_INTERVAL_MS) {
      this.#polledAt = now;
      void this.#pollAll(currentUrl);
    }
  }

  async #pollAll(currentUrl: string): Promise<void> {
    const report = await this.#poll(currentUrl);

    // In a cluster of three, the home has every partition, and the other nodes need not be asked.
    if (currentUrl !== this.#urls[0] || report?.inSync.size !== PARTITION_COUNT) {
      const otherUrls = this.#urls.filter((url) => url !== currentUrl);
      await Promise.all(otherUrls.map((url) => this.#poll(url)));
    }
  }

  async #poll(url: string): Promise<Report | undefined> {
    const limits = { timeoutMs: POLL_TIMEOUT_MS, signal: this.#closing };
    try {
      const report = await withTimeout((signal) => this.#fetchReport(url, signal), limits);
      this.#reports.set(url, report);
      return report;
    } catch {
      // Keep the previous report. If the node is down, failover skips it. If it is overloaded,
      // calls that went to other nodes than the replicas would add to the load.
      return undefined;
    }
  }

  async #fetchReport(url: string, signal: AbortSignal): Promise<Report> {
    const response = await this.#get(`${url}/partitions`, signal);
    const { headers } = response;
    const body = await response.bytes();
    const { clusterId, inSync } = decodeObject<WirePartitions>({ headers, body }, "inSync");
    return { clusterId, inSync: new Set(inSync) };
  }
}
