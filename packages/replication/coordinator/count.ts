// Counting keys without sending them. One in-sync replica counts each partition, preferably a
// caught-up one, so the result lacks the writes and deletes that this replica has missed. At
// `quorum`, a quorum must also be reachable, or an isolated node would keep its old count forever.
//
// A count proceeds in attempts. Each surveys the members, and divides the remaining partitions into
// *chunks* with the same replica. A chunk is counted entirely, or else left for the next attempt.
import { DndError } from "@dnd/api";
import { sleep, type Task } from "@dnd/async";
import { bucketOf, BUCKETS_PER_PARTITION, PARTITION_COUNT } from "@dnd/protocol";
import pLimit from "p-limit";
import type { NodeContext } from "../peers/context.ts";
import { gatherResponses } from "../peers/gather_responses.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import { countLive, type KeyCount } from "../replica/count_page.ts";
import { MAX_BUCKETS_PER_PAGE } from "../replica/version_pages.ts";
import { CountSource } from "./count_source.ts";
import { isCoveredByQuorum, MIN_LAGGING_REPLICAS, requiredResponses } from "./quorum.ts";

const PARTITIONS_PER_CHUNK = MAX_BUCKETS_PER_PAGE / BUCKETS_PER_PARTITION;

/** Two for each of three replicas, which then decode one page while they read another. */
const CONCURRENT_CHUNKS = 6;

const RETRY_DELAY_MS = 500;
const MAX_STALL_MS = 10_000;

/** The keys that `Replicator.count` counts. */
export interface CountRequest {
  /** Only keys with this prefix. */
  prefix: string;
  /** Stops the count, which then rejects with the reason. Default: none. */
  signal?: AbortSignal;
  /** Keys to leave out. Default: none. */
  except?: ReadonlySet<string>;
  /** How many replicas of each partition must be reachable. */
  r: "one" | "quorum";
}

interface Chunk {
  partitions: number[];
  source: CountSource;
}

/** Coordinates a count. */
export async function count(context: NodeContext, request: CountRequest): Promise<KeyCount> {
  const task = context.tasks.start("count", PARTITION_COUNT);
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
  readonly #bucketsWithExceptions: ReadonlySet<number>;
  readonly #remaining = new Set(ALL_PARTITIONS);
  readonly #sources = new Map<string, CountSource>();
  readonly #total = { keyCount: 0, expiringCount: 0 };

  constructor(context: NodeContext, request: CountRequest, task: Task) {
    this.#context = context;
    this.#request = request;
    this.#task = task;
    this.#bucketsWithExceptions = new Set([...(request.except ?? [])].map(bucketOf));
  }

  async run(): Promise<KeyCount> {
    // One paced attempt can outlast the limit, so the stall is measured from the end of the first.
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

    const message =
      `Cannot count: ${this.#remaining.size} of ${PARTITION_COUNT} partitions have too few ` +
      "reachable in-sync replicas. Try again, or use another node";
    const code = this.#request.r === "quorum" ? "quorum-unavailable" : "not-ready";
    throw new DndError(code, message, { cause: this.#task.error });
  }

  async #runAttempt(): Promise<void> {
    const startedAt = performance.now();
    const chunks = this.#divide(await this.#survey());
    const limit = pLimit(CONCURRENT_CHUNKS);

    const tryChunk = async (chunk: Chunk) => {
      this.#request.signal?.throwIfAborted();
      // Each chunk of a member that hangs would otherwise wait for its own timeout.
      if (this.#context.rpc.isClosed || chunk.source.failedAt >= startedAt) {
        return;
      }
      try {
        add(this.#total, await this.#countChunk(chunk));
        chunk.partitions.forEach((partition) => this.#remaining.delete(partition));
        this.#task.advance(chunk.partitions.length);
      } catch (error) {
        this.#task.error = error as Error;
      }
    };
    await Promise.all(chunks.map((chunk) => limit(tryChunk, chunk)));
  }

  /** Returns the members that have said which partitions they can serve. */
  async #survey(): Promise<Map<string, CountSource>> {
    const { placement, rpc } = this.#context;
    const members = [placement.self, ...placement.livePeers];
    const surveyed = new Map<string, CountSource>();

    const requests = members.map(async (member) => {
      const channel = placement.isPeer(member) ? rpc.to(member) : undefined;
      const source = new CountSource(this.#context, member.id, channel);
      source.failedAt = this.#sources.get(member.id)?.failedAt ?? source.failedAt;
      this.#sources.set(member.id, source);
      await source.survey();
      surveyed.set(member.id, source);
    });

    // Further members share the work, but they are not worth waiting for if silent.
    const shouldGiveUp = () =>
      rpc.areAllUnresponsive(placement.livePeers.filter(({ id }) => !surveyed.has(id))) &&
      [...this.#remaining].every((partition) => this.#sourceOf(partition, surveyed) !== undefined);
    await gatherResponses(requests, { isSufficient: () => false, shouldGiveUp });
    return surveyed;
  }

  #divide(surveyed: ReadonlyMap<string, CountSource>): Chunk[] {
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
  #sourceOf(
    partition: number,
    surveyed: ReadonlyMap<string, CountSource>,
  ): CountSource | undefined {
    const { placement } = this.#context;
    const isPlain = this.#request.r === "one";
    const required = isPlain
      ? MIN_LAGGING_REPLICAS
      : requiredResponses(placement, "quorum", partition);
    const hasQuorum = isCoveredByQuorum(placement, surveyed, partition, required);
    const eligible = placement.routingTable
      .replicasOf(partition)
      .flatMap((id) => surveyed.get(id) ?? [])
      .filter(({ covered, caughtUp }) =>
        hasQuorum ? covered.has(partition) : isPlain && caughtUp.has(partition),
      );

    // The replicas take turns, except that a plain count prefers this node, as a plain read does.
    const ownIndex = eligible.findIndex(({ id }) => id === placement.self.id);
    const turn = Math.floor(partition / PARTITIONS_PER_CHUNK) % eligible.length;
    const start = isPlain && ownIndex >= 0 ? ownIndex : turn;
    const candidates = [...eligible.slice(start), ...eligible.slice(0, start)];

    const rankOf = ({ caughtUp }: CountSource) => (caughtUp.has(partition) ? 0 : 1);
    return candidates.sort((a, b) => a.failedAt - b.failedAt || rankOf(a) - rankOf(b))[0];
  }

  async #countChunk({ partitions, source }: Chunk): Promise<KeyCount> {
    const { prefix, except } = this.#request;
    const sum = { keyCount: 0, expiringCount: 0 };

    // The keys to leave out may not fit into a request, so their buckets are listed instead.
    for (const includeHeaders of [false, true]) {
      const buckets = partitions
        .flatMap(bucketsOf)
        .filter((bucket) => this.#bucketsWithExceptions.has(bucket) === includeHeaders);
      for await (const page of source.pages({ prefix, buckets, includeHeaders })) {
        const headers = page.headers.filter(({ key }) => except?.has(key) !== true);
        add(sum, includeHeaders ? countLive(headers, this.#context.map.clock.now()) : page);
      }
    }
    return sum;
  }
}

function bucketsOf(partition: number): number[] {
  const first = partition * BUCKETS_PER_PARTITION;
  return Array.from({ length: BUCKETS_PER_PARTITION }, (_, offset) => first + offset);
}

function add(sum: KeyCount, { keyCount, expiringCount }: KeyCount): void {
  sum.keyCount += keyCount;
  sum.expiringCount += expiringCount;
}
