// The replicas as consensus uses them: every step gets a quorum, or fails. Rounds of Paxos and
// transactions are given only this, so they can never degrade.
import { DndError } from "@dnd/api";
import { type Recipient, resultWithin, toError } from "@dnd/async";
import { type Entry, partitionOf, type PaxosMessage, type Vote } from "@dnd/protocol";
import { assertInvariant, diskFullError } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { registerKey } from "../paxos/registers.ts";
import { restoreKnownValues } from "../replica/known_values.ts";
import type { ReadDetail, VoteResponse } from "../replica/replica.ts";
import { TINY_VALUE_BYTES } from "../rpc/size_classes.ts";
import { exchange } from "./exchange/exchange.ts";
import { type Consistency, needsQuorum, requiredResponses } from "./exchange/levels.ts";
import type { LookupDetail } from "./key_read.ts";
import { type Found, lookUp } from "./lookup.ts";
import { read } from "./read.ts";
import { type Acks, replicate, writeBack } from "./replicate.ts";

const LOCAL_READ_TIMEOUT_MS = 50;

interface StrictOptions extends Consistency {
  /** Whether a Prepare briefly waits for this node's vote after a quorum. Default: false. */
  awaitsOwnVote?: boolean | undefined;
}

export class StrictReplicas {
  readonly #context: NodeContext;
  readonly #options: StrictOptions;

  constructor(context: NodeContext, options: StrictOptions) {
    const { level } = options;
    assertInvariant(needsQuorum(level) && level !== "prefer-quorum", "consensus never degrades");
    this.#context = context;
    this.#options = options;
  }

  lookUp(key: string, detail: LookupDetail): Promise<Found> {
    return lookUp(this.#context, key, detail, this.#options);
  }

  read(key: string, detail: ReadDetail): Promise<Found> {
    return read(this.#context, key, detail, this.#options);
  }

  store(entry: Entry): Promise<Acks> {
    return replicate(this.#context, entry, this.#options);
  }

  /**
   * Stores an entry that only some voters had. Its failure has no effect of the caller to report.
   */
  writeBack(entry: Entry): Promise<unknown> {
    return writeBack(this.#context, entry, this.#options);
  }

  /**
   * Sends a Prepare or an Accept, and returns the votes of at least a quorum.
   *
   * @throws {DndError} `quorum-unavailable` or `storage-full`
   */
  async poll(message: PaxosMessage): Promise<Vote[]> {
    const { map, placement, hints } = this.#context;
    const { key } = message;
    const partition = partitionOf(key);
    const isPrepare = message.proposal === undefined;
    const awaitsOwnVote = isPrepare && this.#options.awaitsOwnVote === true;
    hints.addForDownReplicas(registerKey(message));

    // Name the version of the local value, so that acceptors can omit it from their votes.
    let known: Entry | undefined;
    if (
      isPrepare &&
      placement.routingTable.replicasOf(partition).length > 1 &&
      this.#hasLocalReplica(key)
    ) {
      const local = (map.reader.peek(key, "entry") ?? (await this.peek(key)))?.record;
      known = (local?.value?.length ?? 0) > TINY_VALUE_BYTES ? local : undefined;
    }
    const request = known === undefined ? message : { ...message, knownVersion: known.version };

    // Once one disk is full, wait for all votes. The proposer can then tell whether enough disks
    // have space, and fail before an Accept that would leave the outcome unknown.
    let hasFullDisk = false;
    const checking = (to: Recipient<VoteResponse>): Recipient<VoteResponse> => ({
      receive(response) {
        const checked = response instanceof Error ? response : check(response, isPrepare, known);
        hasFullDisk ||= !(checked instanceof Error) && checked.vote.isDiskFull === true;
        to.receive(checked);
      },
    });

    const outcome = await exchange<VoteResponse>(this.#context, this.#options, {
      kind: "query",
      partition,
      required: this.#requiredFor(partition),
      send: (replica, to) => replica.vote(request, checking(to)),
      isHedged: false,
      alsoAwaits: (id) => hasFullDisk || (awaitsOwnVote && id === placement.self.id),
      awaitsIntentOn: undefined,
    });
    if (!outcome.reachedQuorum) {
      const reason = `fewer than ${outcome.required} replicas voted (${outcome.shortfall})`;
      throw new DndError(outcome.errorCode, `No quorum for ${JSON.stringify(key)}: ${reason}`);
    }
    return outcome.responses.map(({ vote }) => vote);
  }

  /** Returns replicas whose lookups and writes do not wait for the transactions that they meet. */
  ignoringIntents(): StrictReplicas {
    const { level, signal, trace, awaitsOwnVote } = this.#options;
    const options = { level, signal, trace, awaitsOwnVote, ignoresIntents: true };
    return new StrictReplicas(this.#context, options);
  }

  /** Whether the votes on a key leave a quorum of disks that may have space for a value. */
  hasSpace(key: string, votes: readonly Vote[]): boolean {
    const partition = partitionOf(key);
    const replicaCount = this.#context.placement.routingTable.replicasOf(partition).length;
    // A quorum may need more replicas than have registered, as while a second node joins.
    const spareCount = Math.max(replicaCount - this.#requiredFor(partition), 0);
    return votes.filter(({ isDiskFull }) => isDiskFull).length <= spareCount;
  }

  /**
   * Reads a key or a register on this node alone. It may be stale, and so serves only to save work.
   * Resolves to undefined if this node is no in-sync replica, or its disk is slow or fails.
   */
  async peek(key: string): Promise<{ record: Entry | undefined } | undefined> {
    const { reader } = this.#context.map;
    if (!this.#hasLocalReplica(key)) {
      return undefined;
    }

    const readDisk = async () => ({ record: await reader.read(key, "entry") });
    return reader.peek(key, "entry") ?? resultWithin(readDisk(), LOCAL_READ_TIMEOUT_MS);
  }

  #hasLocalReplica(key: string): boolean {
    const { map, placement } = this.#context;
    return placement.states.isInSync(partitionOf(key)) && !map.writer.isStalled;
  }

  #requiredFor(partition: number): number {
    return requiredResponses(this.#context.placement, this.#options.level, partition);
  }
}

/** Restores the values that a vote has omitted, or returns why it does not count. */
function check(
  response: VoteResponse,
  isPrepare: boolean,
  known: Entry | undefined,
): VoteResponse | Error {
  const { isDiskFull, abstention } = response.vote;
  if (isDiskFull === true && !isPrepare) {
    return diskFullError();
  }
  if (abstention !== undefined) {
    return new DndError("unavailable", abstention);
  }
  try {
    restoreKnownValues(response.vote, known);
    return response;
  } catch (error) {
    return toError(error);
  }
}
