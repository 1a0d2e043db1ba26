// This node's replica, with the interface of a peer's, so that a coordinator treats both alike.
import { deliver, type Recipient, toError } from "@dnd/async";
import {
  type Entry,
  type EntryHeader,
  partitionOf,
  type PaxosMessage,
  type Vote,
} from "@dnd/protocol";
import type { RecordForm, Records } from "@dnd/store/replica";
import { checkMessage } from "../paxos/acceptor.ts";
import { MAX_MESSAGE_ENTRIES } from "../rpc/transport.ts";
import { voteOnAll } from "./acceptor.ts";
import {
  isWritable,
  type ReadDetail,
  type ReadResponse,
  type ReplicaContext,
  type ReplicaResponse,
  trackCoverage,
  type VoteResponse,
  type WriteTerms,
} from "./replica.ts";
import { trackSuspects } from "./suspect_values.ts";
import { drainingError, mergeReplicated } from "./write.ts";

interface QueuedMessage {
  message: PaxosMessage;
  to: Recipient<VoteResponse>;
}

export class LocalReplica {
  readonly #context: ReplicaContext;
  /** The messages that will be voted on together, with one write. */
  readonly #messages: QueuedMessage[] = [];

  constructor(context: ReplicaContext) {
    this.#context = context;
  }

  /** `silent` while the disk is stalled. Never `slow`: asking a peer would not help a slow node. */
  get health(): "healthy" | "silent" {
    return this.isResponsive ? "healthy" : "silent";
  }

  get isResponsive(): boolean {
    return !this.#context.map.writer.isStalled;
  }

  get isFetchStalled(): boolean {
    return !this.isResponsive;
  }

  /** Answers a lookup from the cache. Returns undefined if it needs {@linkcode read}. */
  peek(key: string, detail: ReadDetail): ReadResponse | undefined {
    const { map, placement, intents } = this.#context;
    const cached = intents.mayHave(key) ? undefined : map.reader.peek(key, formOf(detail));
    if (cached === undefined) {
      return undefined;
    }
    return {
      record: trackSuspects(this.#context)(cached.record) ? undefined : cached.record,
      isInSync: placement.states.isInSync(partitionOf(key)),
      memberId: placement.self.id,
      pending: undefined,
    };
  }

  read(key: string, detail: ReadDetail, options?: { signal?: AbortSignal }): Promise<ReadResponse> {
    return this.#read(key, formOf(detail), options?.signal);
  }

  async fetch({ key }: EntryHeader, options: { signal?: AbortSignal }): Promise<Entry | undefined> {
    return (await this.#read(key, "entry", options.signal)).record;
  }

  async #read<F extends RecordForm>(
    key: string,
    form: F,
    signal: AbortSignal | undefined,
  ): Promise<Omit<ReadResponse, "record"> & { record: Records[F] | undefined }> {
    const { map, placement, intents } = this.#context;
    const covered = trackCoverage(placement);
    const isSuspect = trackSuspects(this.#context);
    const record = await map.reader.read(key, form, signal);
    const pending = intents.mayHave(key) ? (await intents.findPending([key]))[0]?.lock : undefined;
    return {
      record: isSuspect(record) ? undefined : record,
      isInSync: covered().has(partitionOf(key)),
      memberId: placement.self.id,
      pending,
    };
  }

  store(entry: Entry, terms: WriteTerms, to: Recipient<ReplicaResponse>): void {
    deliver(this.replicate(entry, terms), to);
  }

  async replicate(entry: Entry, { isDemoted }: WriteTerms = {}): Promise<ReplicaResponse> {
    const { placement, intents } = this.#context;
    const partition = partitionOf(entry.key);
    if (!isWritable(placement, entry.key)) {
      throw drainingError(partition);
    }
    await mergeReplicated(this.#context, [entry], "write", isDemoted ? () => true : undefined);
    const { key } = entry;
    const pending = intents.mayHave(key) ? (await intents.findPending([key]))[0]?.lock : undefined;
    return { isInSync: placement.states.isInSync(partition), pending };
  }

  vote(message: PaxosMessage, to: Recipient<VoteResponse>): void {
    try {
      checkMessage(message);
    } catch (error) {
      to.receive(toError(error));
      return;
    }
    if (this.#messages.push({ message, to }) === 1) {
      void this.#voteOnQueued();
    }
  }

  /** Waits neither for earlier votes nor for the end of the turn, or it could miss a commit. */
  async #voteOnQueued(): Promise<void> {
    // Let the other rounds that the same response has resumed add their messages.
    await Promise.resolve();
    const queued = this.#messages.splice(0, MAX_MESSAGE_ENTRIES);
    if (this.#messages.length > 0) {
      void this.#voteOnQueued();
    }

    try {
      const messages = queued.map(({ message }) => message);
      const { votes, covered } = await voteOnAll(this.#context, messages);
      queued.forEach(({ message, to }, position) => {
        const vote = votes[position] as Vote;
        if (vote.isDeferred) {
          this.vote(message, to);
        } else {
          to.receive({ vote, isInSync: covered.has(partitionOf(message.key)) });
        }
      });
    } catch (error) {
      queued.forEach(({ to }) => to.receive(toError(error)));
    }
  }
}

function formOf(detail: ReadDetail): RecordForm {
  return detail === "header" ? "header" : "entry";
}
