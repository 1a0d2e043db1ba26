// One member as a count sees it (see count.ts), whether it is this node or a peer.
import { DndError, hasCode } from "@dnd/api";
import { withTimeout } from "@dnd/async";
import { bucketOf, BUCKETS_PER_PARTITION, type Messages, type RpcResponse } from "@dnd/protocol";
import type { NodeContext } from "../peers/context.ts";
import { inSyncPartitionsOf, type PeerChannel, RPC_TIMEOUT_MS } from "../peers/peer_channel.ts";
import { PartitionSet } from "../placement/partition_set.ts";
import { countLive, countLocal, isSelected } from "../replica/count_page.ts";
import { decodeDigests, handleGetDigests } from "../replica/digests.ts";
import { trackCoverage } from "../replica/replica.ts";
import { MAX_MESSAGE_ENTRIES } from "../rpc/transport.ts";

type PageRequest = Messages["CountRequest"];
type Page = RpcResponse<"Count">;

export class CountSource {
  readonly id: string;
  /** The partitions that the member could serve at the last survey. */
  covered: PartitionSet = PartitionSet.of([]);
  /** Whether the member lacks the `Count` RPC, and has to send its keys. */
  isLegacy = false;
  /** When a request has last failed, by the monotonic clock. */
  failedAt = -1;
  readonly #context: NodeContext;
  /** This node has none. */
  readonly #channel: PeerChannel | undefined;

  constructor(context: NodeContext, id: string, channel?: PeerChannel) {
    this.id = id;
    this.#context = context;
    this.#channel = channel;
  }

  async survey({ requireCaughtUp }: { requireCaughtUp: boolean }): Promise<void> {
    if (this.#channel === undefined) {
      this.covered = trackCoverage(this.#context.placement, { requireCaughtUp })();
      return;
    }

    await this.#channel.awaitPendingWrites();
    const response = await this.#channel.call("Read", { requireCaughtUp, priority: "unpaced" });
    this.covered = inSyncPartitionsOf(response);
  }

  /** Returns the bucket digests of partitions, or undefined while they are being rebuilt. */
  async digests(partitions: number[]): Promise<BigUint64Array | undefined> {
    try {
      const response = await (this.#channel?.call("GetDigests", { partitions }) ??
        handleGetDigests(this.#context, { partitions }));
      checkInSync(response, partitions);
      return decodeDigests(response.digests);
    } catch (error) {
      if (hasCode(error, "unavailable")) {
        return undefined;
      }
      this.failedAt = performance.now();
      throw error;
    }
  }

  /** Yields all pages of the requested buckets. */
  async *pages(request: PageRequest): AsyncGenerator<Page, void> {
    try {
      while (request.buckets.length > 0) {
        const page = await this.#page(request);
        checkInSync(page, partitionsOf(request));
        yield page;

        const { nextCursor } = page;
        const cursorBucket = nextCursor === undefined ? Infinity : bucketOf(nextCursor);
        const buckets = request.buckets.filter((bucket) => bucket >= cursorBucket);
        request = {
          ...request,
          buckets,
          after: buckets[0] === cursorBucket ? nextCursor : undefined,
        };
      }
    } catch (error) {
      this.failedAt = performance.now();
      throw error;
    }
  }

  async #page(request: PageRequest): Promise<Page> {
    if (this.#channel === undefined) {
      return this.#context.pacer.run(() =>
        withTimeout(countLocal(this.#context, request), { timeoutMs: RPC_TIMEOUT_MS }),
      );
    }

    if (!this.isLegacy) {
      try {
        return await this.#channel.call("Count", request);
      } catch (error) {
        if (!hasCode(error, "unknown-rpc")) {
          throw error;
        }
        this.isLegacy = true;
      }
    }
    return this.#legacyPage(this.#channel, request);
  }

  /** Versions do not tell values from tombstones, so the headers are read as well. */
  async #legacyPage(channel: PeerChannel, request: PageRequest): Promise<Page> {
    const { versions, nextCursor, status } = await channel.call("ListVersions", request);
    const keys = versions.map(({ key }) => key).filter((key) => isSelected(key, request.prefix));
    const headers: Page["headers"] = [];

    while (keys.length > 0) {
      const response = await channel.call("Read", {
        headerKeys: keys.splice(0, MAX_MESSAGE_ENTRIES),
      });
      checkInSync(response, partitionsOf(request));
      headers.push(...response.headers);
    }
    return { ...countLive(headers, this.#context.map.clock.now()), headers, nextCursor, status };
  }
}

function partitionsOf({ buckets }: PageRequest): number[] {
  return buckets.map((bucket) => Math.floor(bucket / BUCKETS_PER_PARTITION));
}

/** A partition that has been handed off or damaged since the survey may have lost its keys. */
function checkInSync(response: Pick<Page, "status">, partitions: readonly number[]): void {
  const inSync = inSyncPartitionsOf(response);
  const lost = partitions.find((partition) => !inSync.has(partition));
  if (lost !== undefined) {
    throw new DndError("not-ready", `A replica of partition ${lost} is no longer in sync`);
  }
}
