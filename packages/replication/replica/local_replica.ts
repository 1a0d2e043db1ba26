// This node's replica, with the interface of a peer's, so that a coordinator treats both alike.
import { batched } from "@dnd/async";
import {
  type Entry,
  type EntryHeader,
  partitionOf,
  type PaxosMessage,
  type Vote,
} from "@dnd/protocol";
import type { RecordForm, Records } from "@dnd/store/replica";
import { checkMessage } from "../paxos/acceptor.ts";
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

export class LocalReplica {
  readonly #context: ReplicaContext;
  /**
   * Collects the messages of one turn of the event loop. A batch does not wait for the votes of the
   * previous one, or it would miss the store's next commit.
   */
  readonly #enqueuePaxos = batched(async (messages: PaxosMessage[]) => this.#voteOn(messages));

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

  read(key: string, detail: ReadDetail, options?: { signal?: AbortSignal }): Promise<ReadResponse> {
    return this.#read(key, detail === "header" ? "header" : "entry", options?.signal);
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
    const cached = map.reader.peek(key, form);
    const record = cached === undefined ? await map.reader.read(key, form, signal) : cached.record;
    const pending = intents.mayHave(key) ? (await intents.findPending([key]))[0]?.lock : undefined;
    return {
      pending,
      record: isSuspect(record) ? undefined : record,
      isInSync: covered().has(partitionOf(key)),
      memberId: placement.self.id,
    };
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

  async vote(message: PaxosMessage): Promise<VoteResponse> {
    checkMessage(message);
    return await this.#enqueuePaxos(message);
  }

  #voteOn(messages: PaxosMessage[]): Promise<VoteResponse>[] {
    const batch = voteOnAll(this.#context, messages);

    return messages.map((message, position) =>
      batch.then(({ votes, covered }) => {
        const vote = votes[position] as Vote;
        const isInSync = covered.has(partitionOf(message.key));
        return vote.isDeferred ? this.vote(message) : { vote, isInSync };
      }),
    );
  }
}
