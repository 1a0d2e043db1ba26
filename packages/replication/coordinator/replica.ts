// A coordinator uses its own replica as it uses a peer's, only without encoding and batching.
import { type Entry, partitionOf, type PaxosMessage, type Vote } from "@dnd/protocol";
import { diskFullError, type RecordForm, type Records } from "@dnd/store/replica";
import { voteOnAll } from "../atomic/acceptor.ts";
import { mergeWhatFits, type NodeContext } from "../context.ts";
import type {
  PeerChannel,
  ReadResponse,
  ReplicaResponse,
  VoteResponse,
} from "../rpc/peer_channel.ts";
import { drainingError } from "../rpc/transport.ts";

/** What a coordinator can ask of a member. Every request is idempotent. */
export type Replica = Pick<PeerChannel, "isResponsive" | "read" | "replicate" | "vote">;

/** Returns the replica of this node or of a peer. Undefined if the peer is unknown or down. */
export function replicaOf(context: NodeContext, memberId: string): Replica | undefined {
  const { placement, rpc } = context;
  if (memberId === placement.self.id) {
    return new LocalReplica(context);
  }
  const peer = placement.findPeer(memberId);
  return peer?.isAlive === true ? rpc.to(peer) : undefined;
}

export class LocalReplica implements Replica {
  readonly #context: NodeContext;

  constructor(context: NodeContext) {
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
    // The replica counts only if it is in sync both before and after the read. A bootstrap that
    // finishes meanwhile may bring a write that the read missed, and the read may detect
    // corruption.
    const { map, placement } = this.#context;
    const partition = partitionOf(key);
    const wasInSync = placement.states.isInSync(partition);
    const cached = map.reader.peek(key, form);
    const record = cached === undefined ? await map.reader.read(key, form, signal) : cached.record;
    return { record, isInSync: wasInSync && placement.states.isInSync(partition) };
  }

  async replicate(entry: Entry): Promise<ReplicaResponse> {
    const { placement } = this.#context;
    const partition = partitionOf(entry.key);
    if (placement.states.isDraining(partition)) {
      throw drainingError(partition);
    }

    const { refused } = await mergeWhatFits(this.#context, [entry], "write");
    if (refused.length > 0) {
      throw diskFullError();
    }
    return { isInSync: placement.states.isInSync(partition) };
  }

  async vote(message: PaxosMessage): Promise<VoteResponse> {
    const { placement } = this.#context;
    const partition = partitionOf(message.key);
    const wasInSync = placement.states.isInSync(partition);
    const [vote] = (await voteOnAll(this.#context, [message])) as [Vote];
    return { vote, isInSync: wasInSync && placement.states.isInSync(partition) };
  }
}
