// A coordinator uses its own replica as it uses a peer's, only without encoding and batching.
import { type Entry, partitionOf, type PaxosMessage, type Vote } from "@dnd/protocol";
import { diskFullError, type RecordForm, type Records } from "@dnd/store/replica";
import { voteOnAll } from "./acceptor.ts";
import {
  isWritable,
  type ReadResponse,
  type ReplicaContext,
  type ReplicaResponse,
  trackCoverage,
  type VoteResponse,
} from "./replica.ts";
import { drainingError, mergeWhatFits } from "./write.ts";

export class LocalReplica {
  readonly #context: ReplicaContext;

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
    const cached = map.reader.peek(key, form);
    const record = cached === undefined ? await map.reader.read(key, form, signal) : cached.record;
    return { record, isInSync: covered().has(partitionOf(key)) };
  }

  async replicate(entry: Entry): Promise<ReplicaResponse> {
    const { placement } = this.#context;
    const partition = partitionOf(entry.key);
    if (!isWritable(placement, entry.key)) {
      throw drainingError(partition);
    }
    const { refused } = await mergeWhatFits(this.#context, [entry], "write");
    if (refused.length > 0) {
      throw diskFullError();
    }
    return { isInSync: placement.states.isInSync(partition) };
  }

  async vote(message: PaxosMessage): Promise<VoteResponse> {
    const { votes, covered } = await voteOnAll(this.#context, [message]);
    return { vote: votes[0] as Vote, isInSync: covered.has(partitionOf(message.key)) };
  }
}
