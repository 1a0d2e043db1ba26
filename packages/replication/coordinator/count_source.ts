// One member as a count sees it (see count.ts), whether it is this node or a peer.
import { DndError } from "@dnd/api";
import { resultWithin, withTimeout } from "@dnd/async";
import { bucketOf, BUCKETS_PER_PARTITION, type Messages, type RpcResponse } from "@dnd/protocol";
import type { NodeContext } from "../peers/context.ts";
import { inSyncPartitionsOf, type PeerChannel, RPC_TIMEOUT_MS } from "../peers/peer_channel.ts";
import { PartitionSet } from "../placement/partition_set.ts";
import { countLocal } from "../replica/count_page.ts";

type PageRequest = Messages["CountRequest"];
type Page = RpcResponse<"Count">;

export class CountSource {
  readonly id: string;
  /** The partitions that were in sync at the last survey. */
  covered: PartitionSet = PartitionSet.of([]);
  caughtUp: PartitionSet = PartitionSet.of([]);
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

  /** Also waits for pending writes: a quorum may have acknowledged them without this member. */
  async survey(): Promise<void> {
    const channel = this.#channel;
    if (channel === undefined) {
      const { map, placement } = this.#context;
      await resultWithin(map.writer.flush(), RPC_TIMEOUT_MS);
      this.covered = placement.states.inSync;
      this.caughtUp = placement.states.caughtUp;
      return;
    }

    await channel.awaitPendingWrites();
    const ask = (requireCaughtUp: boolean) =>
      channel.call("Read", { requireCaughtUp, priority: "unpaced" }).then(inSyncPartitionsOf);
    [this.covered, this.caughtUp] = await Promise.all([ask(false), ask(true)]);
  }

  /** Yields all pages of the requested buckets. */
  async *pages(request: PageRequest): AsyncGenerator<Page, void> {
    try {
      while (request.buckets.length > 0) {
        const page = await this.#page(request);
        checkInSync(page, request);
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
    return this.#channel.call("Count", request);
  }
}

/** A partition that has been handed off or damaged since the survey may have lost its keys. */
function checkInSync(page: Page, { buckets }: PageRequest): void {
  const partitions = buckets.map((bucket) => Math.floor(bucket / BUCKETS_PER_PARTITION));
  const inSync = inSyncPartitionsOf(page);
  const lost = partitions.find((partition) => !inSync.has(partition));
  if (lost !== undefined) {
    throw new DndError("not-ready", `A replica of partition ${lost} is no longer in sync`);
  }
}
