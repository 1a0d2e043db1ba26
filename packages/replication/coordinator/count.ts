// Counting keys without sending them. The coordinator chooses a quorum for each partition, and
// compares its bucket digests. If they are equal, each of those replicas has every write and delete
// that a quorum has acknowledged before, so one of them counts the bucket. For any other bucket,
// all of them send their headers, and the newest header of each key decides.
//
// A count proceeds in *rounds*. Each surveys the members, and divides the remaining partitions into
// *chunks* with the same quorum. A chunk is counted entirely, or else left for the next round.
import { DndError } from "@dnd/api";
import { sleep, type Task } from "@dnd/async";
import { bucketOf, BUCKETS_PER_PARTITION, type EntryHeader, PARTITION_COUNT } from "@dnd/protocol";
import { supersedes } from "@dnd/store/replica";
import pLimit from "p-limit";
import type { NodeContext } from "../peers/context.ts";
import { gatherResponses } from "../peers/gather_responses.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import { countLive, type KeyCount } from "../replica/count_page.ts";
import { MAX_BUCKETS_PER_PAGE } from "../replica/version_pages.ts";
import { CountSource } from "./count_source.ts";
import { isCoveredByQuorum, MIN_STALE_REPLICAS, requiredResponses } from "./quorum.ts";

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
  /** How many replicas of each partition must respond. */
  r: "one" | "quorum";
}

/** Who decides a partition: a quorum, one caught-up replica, or else a majority of stale ones. */
type Rule = "quorum" | "caught-up" | "stale";

interface Chunk {
  partitions: number[];
  /** Never empty. The preferred counter comes first. */
  quorum: CountSource[];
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
    const isQuorum = this.#request.r === "quorum";
    const rules: Rule[] = isQuorum ? ["quorum"] : ["caught-up", "stale"];

    // One paced round can outlast the limit, so the stall is measured from the end of the first.
    let stalledSince = Infinity;
    while (performance.now() - stalledSince < MAX_STALL_MS) {
      this.#request.signal?.throwIfAborted();
      if (this.#context.rpc.isClosed) {
        throw new DndError("closed", "The node is closed", { outcome: "not-applied" });
      }
      for (const rule of rules) {
        await this.#runRound(rule);
        if (this.#remaining.size === 0) {
          return this.#total;
        }
      }
      if (stalledSince === Infinity || this.#task.advancedAt > stalledSince) {
        stalledSince = performance.now();
      }
      await sleep(RETRY_DELAY_MS);
    }

    const message =
      `Cannot count: ${this.#remaining.size} of ${PARTITION_COUNT} partitions have too few ` +
      "reachable in-sync replicas. Try again, or use another node";
    throw new DndError(isQuorum ? "quorum-unavailable" : "not-ready", message, {
      cause: this.#task.error,
    });
  }

  async #runRound(rule: Rule): Promise<void> {
    const startedAt = performance.now();
    const chunks = this.#divide(await this.#survey(rule), rule);
    const limit = pLimit(CONCURRENT_CHUNKS);

    const attempt = async (chunk: Chunk) => {
      this.#request.signal?.throwIfAborted();
      // Each chunk of a member that hangs would otherwise wait for its own timeout.
      if (
        this.#context.rpc.isClosed ||
        chunk.quorum.some(({ failedAt }) => failedAt >= startedAt)
      ) {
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
    await Promise.all(chunks.map((chunk) => limit(attempt, chunk)));
  }

  /** Returns the members that have said which partitions they can serve. */
  async #survey(rule: Rule): Promise<Map<string, CountSource>> {
    const { placement, rpc } = this.#context;
    const members = [placement.self, ...placement.livePeers];
    const surveyed = new Map<string, CountSource>();

    const requests = members.map(async (member) => {
      const channel = placement.isPeer(member) ? rpc.to(member) : undefined;
      const source = new CountSource(this.#context, member.id, channel);
      source.failedAt = this.#sources.get(member.id)?.failedAt ?? source.failedAt;
      this.#sources.set(member.id, source);
      await source.survey({ requireCaughtUp: rule === "caught-up" });
      surveyed.set(member.id, source);
    });

    // More members than a quorum share the work, but they are not worth waiting for if silent.
    const shouldGiveUp = () =>
      rpc.areAllUnresponsive(placement.livePeers.filter(({ id }) => !surveyed.has(id))) &&
      [...this.#remaining].every(
        (partition) => this.#quorumOf(partition, surveyed, rule).length > 0,
      );
    await gatherResponses(requests, { isSufficient: () => false, shouldGiveUp });
    return surveyed;
  }

  #divide(surveyed: ReadonlyMap<string, CountSource>, rule: Rule): Chunk[] {
    const chunks: Chunk[] = [];
    const lastByQuorum = new Map<string, Chunk>();

    for (const partition of this.#remaining) {
      const quorum = this.#quorumOf(partition, surveyed, rule);
      const name = quorum.map(({ id }) => id).join();
      const last = lastByQuorum.get(name);
      if (last !== undefined && last.partitions.length < PARTITIONS_PER_CHUNK) {
        last.partitions.push(partition);
      } else if (quorum.length > 0) {
        const chunk = { partitions: [partition], quorum };
        chunks.push(chunk);
        lastByQuorum.set(name, chunk);
      }
    }
    return chunks;
  }

  /** Returns as few replicas as can decide a partition, or none if there are too few. */
  #quorumOf(
    partition: number,
    surveyed: ReadonlyMap<string, CountSource>,
    rule: Rule,
  ): CountSource[] {
    const { placement } = this.#context;
    const replicas = placement.routingTable
      .replicasOf(partition)
      .flatMap((id) => surveyed.get(id) ?? []);
    const inSync = replicas.filter(({ covered }) => covered.has(partition));

    // The replicas take turns, except that a plain count prefers this node, as a plain read does.
    const ownIndex = inSync.findIndex(({ id }) => id === placement.self.id);
    const turn = Math.floor(partition / PARTITIONS_PER_CHUNK) % inSync.length;
    const start = rule === "caught-up" && ownIndex >= 0 ? ownIndex : turn;
    const candidates = [...inSync.slice(start), ...inSync.slice(0, start)];
    candidates.sort((a, b) => a.failedAt - b.failedAt);
    if (rule === "caught-up") {
      return candidates.slice(0, 1);
    }

    const required =
      rule === "stale" ? MIN_STALE_REPLICAS : requiredResponses(placement, "quorum", partition);
    // A replica that has declared itself out of sync makes the quorum smaller.
    const outOfSync = replicas.filter((source) => !inSync.includes(source));
    const responses = new Map(outOfSync.map((source) => [source.id, source]));
    for (const [index, source] of candidates.entries()) {
      responses.set(source.id, source);
      if (isCoveredByQuorum(placement, responses, partition, required)) {
        return candidates.slice(0, index + 1);
      }
    }
    return [];
  }

  async #countChunk({ partitions, quorum }: Chunk): Promise<KeyCount> {
    const compared = quorum.length > 1 ? quorum : [];
    const [first, ...others] = await Promise.all(
      compared.map((source) => source.digests(partitions)),
    );
    const agreed: number[] = [];
    const disputed: number[] = [];
    for (const [index, bucket] of partitions.flatMap(bucketsOf).entries()) {
      const isEqual = others.every(
        (digests) => digests !== undefined && digests[index] === first?.[index],
      );
      (isEqual && !this.#bucketsWithExceptions.has(bucket) ? agreed : disputed).push(bucket);
    }

    const sum = { keyCount: 0, expiringCount: 0 };
    const counter = (quorum.find(({ isLegacy }) => !isLegacy) ?? quorum[0]) as CountSource;
    const { prefix } = this.#request;
    for await (const page of counter.pages({ prefix, buckets: agreed, includeHeaders: false })) {
      add(sum, page);
    }
    // Merging one partition's worth at a time bounds the memory.
    while (disputed.length > 0) {
      add(sum, await this.#countNewest(quorum, disputed.splice(0, BUCKETS_PER_PARTITION)));
    }
    return sum;
  }

  async #countNewest(quorum: readonly CountSource[], buckets: number[]): Promise<KeyCount> {
    const { prefix, except } = this.#request;
    const newest = new Map<string, EntryHeader>();

    const merges = quorum.map(async (source) => {
      for await (const { headers } of source.pages({ prefix, buckets, includeHeaders: true })) {
        for (const header of headers) {
          if (except?.has(header.key) !== true && supersedes(header, newest.get(header.key))) {
            newest.set(header.key, header);
          }
        }
      }
    });
    await Promise.all(merges);
    return countLive([...newest.values()], this.#context.map.clock.now());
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
