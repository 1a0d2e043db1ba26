// A coordinator uses its own replica as it uses a peer's, only without encoding.
import { batched } from "@dnd/async";
import { type Entry, partitionOf, type PaxosMessage, type Vote } from "@dnd/protocol";
import type { RecordForm, Records } from "@dnd/store/replica";
import { checkMessage, voteOnAll } from "./acceptor.ts";
import {
  isWritable,
  type ReadResponse,
  type ReplicaContext,
  type ReplicaResponse,
  trackCoverage,
  type VoteResponse,
} from "./replica.ts";
import { trackSuspects } from "./suspect_values.ts";
import { drainingError, mergeReplicated } from "./write.ts";

export class LocalReplica {
  /** If this node is slow, asking a peer instead would not help. */
  readonly isSlow = false;
  readonly #context: ReplicaContext;
  /**
   * Collects the messages of one turn of the event loop. A batch does not wait for the votes of the
   * previous one, or it would miss the store's next commit.
   */
  readonly #enqueuePaxos = batched(async (messages: PaxosMessage[]) => this.#voteOn(messages));

  constructor(context: ReplicaContext) {
    this.#context = context;
  }

  get isResponsive(): boolean {
    return !this.#context.map.writer.isStalled;
  }

  async read<F extends RecordForm>(
    key: string,
    form: F,
    { signal }: { signal?: AbortSignal } = {},
  ): Promise<ReadResponse<Records[F]>> {
    const { map, placement } = this.#context;
    const covered = trackCoverage(placement);
    const isSuspect = trackSuspects(this.#context);
    const cached = map.reader.peek(key, form);
    const record = cached === undefined ? await map.reader.read(key, form, signal) : cached.record;
    return {
      record: isSuspect(record) ? undefined : record,
      isInSync: covered().has(partitionOf(key)),
    };
  }

  async replicate(entry: Entry): Promise<ReplicaResponse> {
    const { placement } = this.#context;
    const partition = partitionOf(entry.key);
    if (!isWritable(placement, entry.key)) {
      throw drainingError(partition);
    }
    await mergeReplicated(this.#context, [entry], "write");
    return { isInSync: placement.states.isInSync(partition) };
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
