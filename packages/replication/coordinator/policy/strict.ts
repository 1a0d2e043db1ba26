// The policy of `quorum`, `all` and the numbers above one, and of every round of Paxos: a step
// without its quorum fails.
import { DndError } from "@dnd/api";
import { resultWithin } from "@dnd/async";
import { type Entry, partitionOf, type PaxosMessage, type Vote } from "@dnd/protocol";
import { diskFullError } from "@dnd/store/replica";
import type { NodeContext } from "../../context.ts";
import { registerKey } from "../../paxos/registers.ts";
import { restoreKnownValues } from "../../replica/known_values.ts";
import type { VoteResponse } from "../../replica/replica.ts";
import { TINY_VALUE_BYTES } from "../../rpc/size_classes.ts";
import type { Acks, Found, LookupDetail, StrictReplicas } from "../replicas.ts";
import type { Consistency } from "./levels.ts";
import { Quorum } from "./quorum.ts";

const LOCAL_READ_TIMEOUT_MS = 50;

interface StrictOptions extends Consistency {
  /** Whether a Prepare briefly waits for this node's vote after a quorum. Default: false. */
  awaitsOwnVote?: boolean;
}

export class Strict implements StrictReplicas {
  readonly mayDegrade = false;
  readonly #context: NodeContext;
  readonly #quorum: Quorum;
  readonly #options: StrictOptions;

  constructor(context: NodeContext, options: StrictOptions) {
    this.#context = context;
    this.#quorum = new Quorum(context, options);
    this.#options = options;
  }

  lookUp(keys: readonly string[], detail: LookupDetail): Promise<Found>[] {
    return keys.map((key) => this.#quorum.lookUp(key, detail));
  }

  store(entries: readonly Entry[]): Promise<Acks>[] {
    const quorum = this.#quorum;
    return entries.map(async (entry) => quorum.toAcks(entry.key, await quorum.replicate(entry)));
  }

  writeBack(entry: Entry): Promise<unknown> {
    return this.#quorum.writeBack(entry);
  }

  async poll(message: PaxosMessage): Promise<Vote[]> {
    const { placement, hints } = this.#context;
    const partition = partitionOf(message.key);
    const isPrepare = message.proposal === undefined;
    const awaitsOwnVote = isPrepare && this.#options.awaitsOwnVote === true;
    hints.addForDownReplicas(registerKey(message));

    const known = isPrepare ? await this.#readKnownValue(message.key) : undefined;
    const request = known === undefined ? message : { ...message, knownVersion: known.version };

    // Once one disk is full, wait for all votes. The proposer can then tell whether enough disks
    // have space, and fail before an Accept that would leave the outcome unknown.
    let hasFullDisk = false;
    const checkVote = (response: VoteResponse) => {
      const { isDiskFull, abstention } = response.vote;
      if (isDiskFull === true && !isPrepare) {
        throw diskFullError();
      }
      if (abstention !== undefined) {
        throw new DndError("unavailable", abstention);
      }
      restoreKnownValues(response.vote, known);
      hasFullDisk ||= isDiskFull === true;
      return response;
    };

    const { responses, required, reachedQuorum, shortfall, errorCode } =
      await this.#quorum.call.add({
        kind: "query",
        partition,
        required: this.#quorum.requiredFor(partition),
        alsoAwaits: (id) => hasFullDisk || (awaitsOwnVote && id === placement.self.id),
        send: (replica) => replica.vote(request).then(checkVote),
      });
    if (!reachedQuorum) {
      const reason = `fewer than ${required} replicas voted (${shortfall})`;
      throw new DndError(errorCode, `No quorum for ${JSON.stringify(message.key)}: ${reason}`);
    }
    return responses.map(({ vote }) => vote);
  }

  ignoringIntents(): Strict {
    return new Strict(this.#context, { ...this.#options, ignoresIntents: true });
  }

  hasSpace(key: string, votes: readonly Vote[]): boolean {
    const partition = partitionOf(key);
    const replicaCount = this.#context.placement.routingTable.replicasOf(partition).length;
    // A quorum may need more replicas than have registered, as while a second node joins.
    const spareCount = Math.max(replicaCount - this.#quorum.requiredFor(partition), 0);
    return votes.filter(({ isDiskFull }) => isDiskFull).length <= spareCount;
  }

  async peek(key: string): Promise<{ record: Entry | undefined } | undefined> {
    const { map, placement } = this.#context;
    if (!placement.states.isInSync(partitionOf(key)) || map.writer.isStalled) {
      return undefined;
    }

    const read = async () => ({ record: await map.reader.read(key, "entry") });
    return map.reader.peek(key, "entry") ?? resultWithin(read(), LOCAL_READ_TIMEOUT_MS);
  }

  /**
   * Returns the local entry, whose version the Prepare names so that acceptors can omit that value
   * from their votes. Returns undefined for a tiny value, for which the saving is negligible.
   */
  async #readKnownValue(key: string): Promise<Entry | undefined> {
    if (this.#context.placement.liveReplicas(partitionOf(key)).length === 0) {
      return undefined;
    }
    const entry = (await this.peek(key))?.record;
    return (entry?.value?.length ?? 0) > TINY_VALUE_BYTES ? entry : undefined;
  }
}
