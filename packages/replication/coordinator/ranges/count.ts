// Counting keys without sending them. One in-sync replica counts each partition, preferably a
// caught-up one, so the result lacks the writes and deletes that this replica has missed. At
// `quorum`, a quorum must also be reachable, or an isolated node would keep its old count forever.
//
// A count proceeds in attempts. Each surveys the members, and divides the remaining partitions into
// *chunks* with the same replica. A chunk is counted entirely, or else left for the next attempt.
import { DndError } from "@dnd/api";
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
import type { PlacementMember } from "../../peer.ts";
import { gatherResponses } from "../../peers/gather_responses.ts";
import { inSyncPartitionsOf } from "../../peers/remote_replica.ts";
import { ALL_PARTITIONS, type PartitionSet } from "../../placement/partition_set.ts";
import { countLocal, type KeyCount } from "../../replica/count_page.ts";
import { bucketsIn } from "../../replica/version_pages.ts";
import { MAX_BUCKETS_PER_PAGE, publicReason } from "../../rpc/transport.ts";
import { requiredResponses } from "../levels.ts";
import { mayAnswer } from "../one/lagging.ts";
import { countCovering, isCoveredByQuorum, type PageResponse } from "../quorum/call.ts";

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
  r: "one" | "quorum";
}

/** A member that has answered a survey, with its in-sync and its caught-up partitions. */
interface Source extends PageResponse {
  id: string;
  caughtUp: PartitionSet;
  countPage(request: Messages["CountRequest"]): Promise<Messages["CountResponse"]>;
}

interface Chunk {
  partitions: number[];
  source: Source;
}

/** Coordinates a count. */
export async function count(context: NodeContext, request: CountRequest): Promise<KeyCount> {
  const task = context.tasks.start("count", request.partitions?.size ?? PARTITION_COUNT);
  try {
    return await new Count(context, request, task).run();
  } finally {
    task.end();
  }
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

  async run(): Promise<KeyCount> {
    // Start the stall timer only after an attempt, since a paced one can exceed `MAX_STALL_MS`.
    let stalledSince = Infinity;
    while (performance.now() - stalledSince < MAX_STALL_MS) {
      this.#request.signal?.throwIfAborted();
      if (this.#context.rpc.isClosed) {
        throw new DndError("closed", "The node is closed", { outcome: "not-applied" });
      }
      await this.#runAttempt();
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
      `Cannot count: ${this.#remaining.size} of ${PARTITION_COUNT} partitions have too few ` +
      `reachable in-sync replicas${details}. Try again, or use another node`;
    const code = this.#request.r === "quorum" ? "quorum-unavailable" : "not-ready";
    throw new DndError(code, message, { cause: error });
  }

  async #runAttempt(): Promise<void> {
    const startedAt = performance.now();
    const chunks = this.#divide(await this.#survey());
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
        this.#failures.set(chunk.source.id, performance.now());
        this.#task.error = error as Error;
      }
    };
    await Promise.all(chunks.map((chunk) => slots.run(() => tryChunk(chunk))));
  }

  /** Asks the live members which partitions they can serve, and returns the responses by id. */
  async #survey(): Promise<Map<string, Source>> {
    const { placement, rpc } = this.#context;
    const members = [placement.self, ...placement.livePeers];
    const surveyed = new Map<string, Source>();

    const requests = members.map(async (member) => {
      surveyed.set(member.id, await surveyMember(this.#context, member));
    });

    // Wait for all members, so that they share the work. Stop early if the missing ones are
    // unresponsive and every partition already has a replica to count it.
    const shouldGiveUp = () =>
      rpc.areAllUnresponsive(placement.livePeers.filter(({ id }) => !surveyed.has(id))) &&
      [...this.#remaining].every((partition) => this.#sourceOf(partition, surveyed) !== undefined);
    await gatherResponses(requests, { isSufficient: () => false, shouldGiveUp });
    return surveyed;
  }

  #divide(surveyed: ReadonlyMap<string, Source>): Chunk[] {
    const chunks: Chunk[] = [];
    for (const partition of this.#remaining) {
      const source = this.#sourceOf(partition, surveyed);
      const last = chunks.findLast((chunk) => chunk.source === source);
      if (last !== undefined && last.partitions.length < PARTITIONS_PER_CHUNK) {
        last.partitions.push(partition);
      } else if (source !== undefined) {
        chunks.push({ partitions: [partition], source });
      }
    }
    return chunks;
  }

  /** Chooses the replica that counts a partition, unless too few are reachable. */
  #sourceOf(partition: number, surveyed: ReadonlyMap<string, Source>): Source | undefined {
    const { placement } = this.#context;
    const isPlain = this.#request.r === "one";
    const responders = placement.routingTable
      .replicasOf(partition)
      .flatMap((id) => surveyed.get(id) ?? []);
    const caughtUp = isPlain ? responders.filter((source) => source.caughtUp.has(partition)) : [];
    const required = requiredResponses(placement, this.#request.r, partition);
    const hasQuorum = isPlain
      ? mayAnswer(countCovering(placement, surveyed, partition))
      : isCoveredByQuorum(placement, surveyed, partition, required);
    const eligible = hasQuorum
      ? responders.filter(({ covered }) => covered.has(partition))
      : caughtUp;

    // Rotate through the replicas to spread the load, but at `r=one` start with this node, as a
    // read does. Then prefer replicas that have not failed, and among those the caught-up ones.
    const ownIndex = eligible.findIndex(({ id }) => id === placement.self.id);
    const turn = Math.floor(partition / PARTITIONS_PER_CHUNK) % eligible.length;
    const start = isPlain && ownIndex >= 0 ? ownIndex : turn;
    const candidates = [...eligible.slice(start), ...eligible.slice(0, start)];

    const rankOf = (source: Source) => (source.caughtUp.has(partition) ? 0 : 1);
    return candidates.sort(
      (a, b) => this.#failedAt(a) - this.#failedAt(b) || rankOf(a) - rankOf(b),
    )[0];
  }

  #failedAt({ id }: Source): number {
    return this.#failures.get(id) ?? -1;
  }
}

/**
 * Asks a member for its in-sync and caught-up partitions. First waits for this node's pending
 * writes to that member, or the count could miss writes that other replicas have acknowledged.
 */
async function surveyMember(context: NodeContext, member: PlacementMember): Promise<Source> {
  const { map, pacer, placement, rpc } = context;
  const { id } = member;
  const askedAt = placement.routingTable.changeCount;
  if (!placement.isPeer(member)) {
    await resultWithin(map.writer.flush(), RPC_TIMEOUT_MS);
    const countPage: Source["countPage"] = (request) =>
      pacer.run(() => withTimeout(countLocal(context, request), { timeoutMs: RPC_TIMEOUT_MS }));
    return {
      id,
      askedAt,
      covered: placement.states.inSync,
      caughtUp: placement.states.caughtUp,
      countPage,
    };
  }

  const replica = rpc.to(member);
  await replica.awaitPendingWrites();
  const ask = (requireCaughtUp: boolean) =>
    replica.call("Read", { requireCaughtUp, priority: "unpaced" }).then(inSyncPartitionsOf);
  const [covered, caughtUp] = await Promise.all([ask(false), ask(true)]);
  return { id, askedAt, covered, caughtUp, countPage: (request) => replica.call("Count", request) };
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
