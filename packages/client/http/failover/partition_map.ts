// Where keys live, so that a client can send each to one of its replicas (Dynamo, section 6.4).
//
// Each URL reports only its own partitions. The client therefore needs no addresses from the
// cluster, which it might be unable to reach, and would have to trust with its token. The map is
// only advice: any node serves any key, so no call waits for a report or fails for a wrong one.
import { hashKey, PARTITION_COUNT, type WirePartitions } from "@dnd/api";
import { performance, withTimeout } from "@dnd/async";
import { decodeObject } from "../decode.ts";
import type { Get } from "../runtime/http_client.ts";

const POLL_INTERVAL_MS = 10_000;
const POLL_TIMEOUT_MS = 3_000;

interface Report {
  nodeId: string | null;
  clusterId: WirePartitions["clusterId"];
  inSync: Set<number>;
}

/** The partitions that each of a client's URLs has in sync. */
export class PartitionMap {
  readonly #urls: readonly string[];
  readonly #get: Get;
  readonly #closing: AbortSignal;
  readonly #reports = new Map<string, Report>();
  #polledAt = -Infinity;
  #currentUrl = "";
  #needsAllNodes = false;

  constructor(urls: readonly string[], get: Get, closing: AbortSignal) {
    this.#urls = urls;
    this.#get = get;
    this.#closing = closing;
  }

  /**
   * Whether a node is a replica in the cluster of the client's current node. A new node that was
   * started without seeds has founded its own cluster, and claims every partition.
   */
  isReplica(url: string, partition: number): boolean {
    const report = this.#reports.get(url);
    return (
      report?.inSync.has(partition) === true &&
      report.clusterId === this.#reports.get(this.#currentUrl)?.clusterId
    );
  }

  /** Returns a node's rendezvous score for a partition, which is the same for every client. */
  scoreOf(url: string, partition: number): number {
    return hashKey(`${partition} ${this.#reports.get(url)?.nodeId}`);
  }

  /** From now on, also polls the other nodes if the home has every partition. */
  includeAllNodes(currentUrl: string): void {
    if (!this.#needsAllNodes) {
      this.#needsAllNodes = true;
      this.#polledAt = -Infinity;
      this.refresh(currentUrl);
    }
  }

  /** Polls in the background, if that is due. Calls drive this, so an idle client has no timer. */
  refresh(currentUrl: string): void {
    const now = performance.now();
    this.#currentUrl = currentUrl;
    if (now - this.#polledAt >= POLL_INTERVAL_MS) {
      this.#polledAt = now;
      void this.#pollAll(currentUrl);
    }
  }

  async #pollAll(currentUrl: string): Promise<void> {
    await this.#poll(currentUrl);
    const otherUrls = this.#urls.filter((url) => url !== currentUrl);

    // In a cluster of three, the home has every partition, and the other nodes need not be asked.
    const hasEverything = this.#reports.get(currentUrl)?.inSync.size === PARTITION_COUNT;
    if (hasEverything && currentUrl === this.#urls[0] && !this.#needsAllNodes) {
      otherUrls.forEach((url) => this.#reports.delete(url));
    } else {
      await Promise.all(otherUrls.map((url) => this.#poll(url)));
    }
  }

  async #poll(url: string): Promise<void> {
    const limits = { timeoutMs: POLL_TIMEOUT_MS, signal: this.#closing };
    try {
      this.#reports.set(url, await withTimeout((signal) => this.#fetchReport(url, signal), limits));
    } catch {
      // A node that is silent, or refuses the token, would fail the calls that were routed to it.
      this.#reports.get(url)?.inSync.clear();
    }
  }

  async #fetchReport(url: string, signal: AbortSignal): Promise<Report> {
    const response = await this.#get(`${url}/partitions`, signal);
    const { headers } = response;
    const body = await response.bytes();
    const { clusterId, inSync } = decodeObject<WirePartitions>({ headers, body }, "inSync");
    return { nodeId: headers.get("dnd-node"), clusterId, inSync: new Set(inSync) };
  }
}
