// Counting keys without sending them. One in-sync replica counts each partition, so the result
// lacks the writes and deletes that this replica has missed. A replica that knows of no such gap is
// preferred. Above `one`, a quorum must also be reachable, or an isolated node would keep its old
// count forever.
//
// A count proceeds in attempts. Each surveys the members (cover.ts), and divides the remaining
// partitions into *chunks* with the same replica. A chunk is counted entirely, or else left for the
// next attempt.
import { type ConsistencyLevel, DndError } from "@dnd/api";
import { performance, resultWithin, Semaphore, sleep, type Task, withTimeout } from "@dnd/async";
import {
  bucketOf,
  BUCKETS_PER_PARTITION,
  type Messages,
  PARTITION_COUNT,
  partitionOf,
} from "@dnd/protocol";
import type { NodeContext } from "../../context.ts";
import { RPC_TIMEOUT_MS } from "../../link/link.ts";
import { inSyncPartitionsOf } from "../../peers/remote_replica.ts";
import { ALL_PARTITIONS, PartitionSet } from "../../placement/partition_set.ts";
import { countLocal, type KeyCount } from "../../replica/count_page.ts";
import { bucketsIn } from "../../replica/version_pages.ts";
import { MAX_BUCKETS_PER_PAGE, publicReason } from "../../rpc/transport.ts";
import { type Consistency, needsQuorum } from "../exchange/levels.ts";
import { cover, type Coverage, type MemberPage, type PageSource } from "./cover.ts";

const PARTITIONS_PER_CHUNK = MAX_BUCKETS_PER_PAGE / BUCKETS_PER_PARTITION;

/** Gives each of three replicas two chunks, so that it decodes one page while it reads another. */
const CONCURRENT_CHUNKS = 6;

const RETRY_DELAY_MS = 500;

/** A count fails after this long without progress. */
const MAX_STALL_MS = 10_000;

/** The keys that `RequestCoordinator.count` counts. */
export interface CountRequest {
  /** Only keys with this prefix. */
  prefix: string;
  /** Stops the count, which then rejects with the reason. Default: none. */
  signal?: AbortSignal;
  /** Keys to leave out. Default: none. */
  except?: ReadonlySet<string>;
  /** Only keys of these partitions. Default: all. */
  partitions?: ReadonlySet<number> | undefined;
  /** How many replicas of each partition must be reachable. */
  r: ConsistencyLevel;
}

/** A member's answer to a survey. */
interface Survey {
  covered: PartitionSet;
  /** The partitions of which it may have missed writes. */
  lagging: PartitionSet;
  countPage(request: Messages["CountRequest"]): Promise<Messages["CountResponse"]>;
}

type Source = MemberPage<Survey>;

/** Runs a survey as one request of the coordinator, with its own deadline. */
type Coordinate = (
  work: (consistency: Consistency) => Promise<Coverage<Survey>>,
) => Promise<Coverage<Survey>>;

interface Chunk {
  partitions: number[];
  source: Source;
}

/** Coordinates a count. */
export async function count(
  context: NodeContext,
  request: CountRequest,
  coordinate: Coordinate,
): Promise<KeyCount> {
  using task = context.tasks.start("count", request.partitions?.size ?? PARTITION_COUNT);
  return await new Count(context, request, task).run(coordinate);
}

class Count {
  readonly #context: NodeContext;
  readonly #request: CountRequest;
  readonly #task: Task;
  readonly #remaining: Set<number>;
  /** When a chunk has last failed on each member, by the monotonic clock. */
  readonly #failures = new Map<string, number>();
  readonly #total = { keyCount: 0, expiringCount: 0 };

  constructor(context: NodeContext, request: CountRequest, task: Task) {
    this.#context = context;
    this.#request = request;
    this.#task = task;
    this.#remaining = new Set(request.partitions ?? ALL_PARTITIONS);
  }

  async run(coordinate: Coordinate): Promise<KeyCount> {
    // Start the stall timer only after an attempt, since a paced one can exceed `MAX_STALL_MS`.
    let stalledSince = Infinity;
    while (performance.now() - stalledSince < MAX_STALL_MS) {
      this.#request.signal?.throwIfAborted();
      const surveyed = await coordinate((consistency) =>
        cover(this.#context, consistency, {
          action: "count",
          asksAll: true,
          isNeeded: (partition) => this.#remaining.has(partition),
          readPage: (source) => survey(this.#context, source),
        }),
      );
      await this.#countChunks(this.#divide(surveyed));
      if (this.#remaining.size === 0) {
        return this.#total;
      }
      if (stalledSince === Infinity || this.#task.advancedAt > stalledSince) {
        stalledSince = performance.now();
      }
      await sleep(RETRY_DELAY_MS);
    }

    const { error } = this.#task;
    const details = error === undefined ? "" : ` (last error: ${publicReason(error)})`;
    const message =
      `Cannot count: ${this.#remaining.size} of ${PARTITION_COUNT} partitions have ` +
      `no replica that can count them${details}. Try again, or use another node`;
    throw new DndError("not-ready", message, { cause: error });
  }

  async #countChunks(chunks: readonly Chunk[]): Promise<void> {
    const startedAt = performance.now();
    const slots = new Semaphore(CONCURRENT_CHUNKS);

    const tryChunk = async (chunk: Chunk) => {
      this.#request.signal?.throwIfAborted();
      // Skip a member that has already failed in this attempt. If it hangs, each of its chunks
      // would otherwise wait for a timeout.
      if (this.#context.rpc.isClosed || this.#failedAt(chunk.source) >= startedAt) {
        return;
      }
      try {
        add(this.#total, await countChunk(chunk, this.#request));
        chunk.partitions.forEach((partition) => this.#remaining.delete(partition));
        this.#task.advance(chunk.partitions.length);
      } catch (error) {
        this.#failures.set(chunk.source.memberId, performance.now());
        this.#task.error = error as Error;
      }
    };
    await Promise.all(chunks.map((chunk) => slots.run(() => tryChunk(chunk))));
  }

  #divide(surveyed: Coverage<Survey>): Chunk[] {
    const chunks: Chunk[] = [];
    for (const partition of this.#remaining) {
      const source = this.#choose(surveyed.pagesOf(partition), partition);
      const last = chunks.findLast((chunk) => chunk.source === source);
      if (last !== undefined && last.partitions.length < PARTITIONS_PER_CHUNK) {
        last.partitions.push(partition);
      } else if (source !== undefined) {
        chunks.push({ partitions: [partition], source });
      }
    }
    return chunks;
  }

  /**
   * Rotates through the replicas to spread the load, but at `one` starts with this node, as a read
   * does. Replicas that have failed come last, and those that are lagging before them.
   */
  #choose(replicas: readonly Source[], partition: number): Source | undefined {
    const turn = Math.floor(partition / PARTITIONS_PER_CHUNK) % replicas.length;
    const start = needsQuorum(this.#request.r) ? turn : 0;
    const rankOf = ({ lagging }: Source) => Number(lagging.has(partition));
    return [...replicas.slice(start), ...replicas.slice(0, start)].sort(
      (a, b) => this.#failedAt(a) - this.#failedAt(b) || rankOf(a) - rankOf(b),
    )[0];
  }

  #failedAt({ memberId }: Source): number {
    return this.#failures.get(memberId) ?? -1;
  }
}

/**
 * Asks a member for the state of its partitions, by counting no bucket. First waits for this node's
 * pending writes to that member, or the count could miss writes that others have acknowledged.
 */
async function survey(context: NodeContext, source: PageSource): Promise<Survey> {
  const { map, pacer, rpc } = context;
  const nothing = { prefix: "", buckets: [], excludedKeys: [], priority: "unpaced" };
  const toSurvey = (response: Messages["CountResponse"], countPage: Survey["countPage"]) => ({
    covered: inSyncPartitionsOf(response),
    lagging: PartitionSet.fromBytes(response.laggingPartitions),
    countPage,
  });

  if (source.kind === "local") {
    await resultWithin(map.writer.flush(), RPC_TIMEOUT_MS);
    return toSurvey(await countLocal(context, nothing), (request) =>
      pacer.run(() => withTimeout(countLocal(context, request), { timeoutMs: RPC_TIMEOUT_MS })),
    );
  }

  const replica = rpc.to(source.peer);
  await replica.awaitPendingWrites();
  const countPage: Survey["countPage"] = (request) => replica.call("Count", request);
  return toSurvey(await countPage(nothing), countPage);
}

async function countChunk(
  { partitions, source }: Chunk,
  { prefix, except = new Set(), signal }: CountRequest,
): Promise<KeyCount> {
  const sum = { keyCount: 0, expiringCount: 0 };
  const excludedKeys = [...except].filter((key) => partitions.includes(partitionOf(key)));
  let buckets = partitions.flatMap(bucketsIn);
  let after: string | undefined;

  while (buckets.length > 0) {
    signal?.throwIfAborted();
    const page = await source.countPage({ prefix, buckets, after, excludedKeys });

    // Fail the chunk if the replica is no longer in sync for one of its partitions. After a handoff
    // or damage, keys may be missing, and the count would be too low.
    const inSync = inSyncPartitionsOf(page);
    const lost = partitions.find((partition) => !inSync.has(partition));
    if (lost !== undefined) {
      throw new DndError("not-ready", `A replica of partition ${lost} is no longer in sync`);
    }
    add(sum, page);

    const cursorBucket = page.nextCursor === undefined ? Infinity : bucketOf(page.nextCursor);
    buckets = buckets.filter((bucket) => bucket >= cursorBucket);
    after = buckets[0] === cursorBucket ? page.nextCursor : undefined;
  }
  return sum;
}

function add(sum: KeyCount, { keyCount, expiringCount }: KeyCount): void {
  sum.keyCount += keyCount;
  sum.expiringCount += expiringCount;
}
