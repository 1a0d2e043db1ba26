// The proposer's I/O: rounds of Prepare, Accept and Commit. paxos/proposer.ts has the rules, and
// the argument for them.
import { DndError, hasCode } from "@dnd/api";
import type { Entry, Vote } from "@dnd/protocol";
import { type Clock, diskFullError, versionTime } from "@dnd/store/replica";
import type { StrictReplicas } from "../coordinator/strict_replicas.ts";
import { type CurrentState, findCurrentState, type Times } from "../paxos/current_state.ts";
import {
  adoptedResults,
  mayPrepare,
  needsAccept,
  proposalFor,
  type Round,
} from "../paxos/proposer.ts";
import { Receipts } from "../paxos/receipts.ts";
import type { Shrinker } from "../paxos/shrinking.ts";
import { intentReplacementFor, type Settler } from "../paxos/transaction.ts";
import { Ballots } from "./ballots.ts";
import {
  type Decided,
  evaluateAll,
  isApplied,
  needsDecision,
  type PendingUpdate,
  reportsWrite,
  type Results,
} from "./evaluate.ts";
import { KeyState } from "./key_state.ts";
import { hasMetTransaction, IntentWaits, type OnIntentWait } from "./intent_waits.ts";
import { forbidAwait } from "./no_await.ts";

/** A key is contended if two nodes propose changes of it within this time. */
const CONTENTION_WINDOW_MS = 250;

const NO_KEYS: ReadonlySet<string> = new Set();

/** What a proposer knows of its own node. */
export interface ProposerNode {
  readonly selfId: string;
  readonly clock: Clock;
  /** How many receipts a key keeps. Default: 1,000. */
  readonly maxReceipts?: number | undefined;
  readonly settler: Settler;
  readonly shrinker: Shrinker;
  times(): Times;
}

export interface ProposerOptions {
  /** Ends the attempts. */
  signal: AbortSignal;
  /** Is called after each round that a competitor has outbid. */
  onRetry?: () => void;
  onIntentWait?: OnIntentWait;
  /** A ballot of the caller's own on the key, which may be a reservation. It is not waited for. */
  after?: string;
}

/**
 * Applies commands to a key, in order and atomically. Without commands, it only finishes a proposal
 * that was left unfinished. Proposers with commands must not overlap for one key on one node.
 */
export class Proposer {
  readonly #node: ProposerNode;
  readonly #replicas: StrictReplicas;
  readonly #key: string;
  readonly #commands: readonly PendingUpdate[];
  readonly #signal: AbortSignal;
  readonly #ballots: Ballots;
  readonly #onIntentWait: OnIntentWait | undefined;
  readonly #ownAttempts = new Map<string, Results>();
  #intentWaits: IntentWaits | undefined;
  /** The results of each Accept that has been sent, and that no decision has superseded. */
  #proposed: Results[] = [];

  constructor(
    node: ProposerNode,
    replicas: StrictReplicas,
    key: string,
    commands: readonly PendingUpdate[],
    { signal, onRetry, onIntentWait, after }: ProposerOptions,
  ) {
    this.#node = node;
    this.#replicas = replicas;
    this.#key = key;
    this.#commands = commands;
    this.#signal = signal;
    this.#ballots = new Ballots(node.clock, signal, onRetry);
    if (after !== undefined) {
      this.#ballots.exceed(after);
    }
    this.#onIntentWait = onIntentWait;
  }

  /** Whether a command may take effect although its caller gets an error now. */
  mayTakeEffect(command: PendingUpdate): boolean {
    const position = this.#commands.indexOf(command);
    return this.#proposed.some((results) => reportsWrite(results[position]));
  }

  /** @throws {DndError} `quorum-unavailable`, `storage-full` or `timeout` */
  async decide(): Promise<Decided> {
    while (!this.#signal.aborted) {
      const { selfId } = this.#node;
      const round = { selfId, ballot: this.#ballots.next(), ownAttempts: this.#ownAttempts };
      if (!mayPrepare(round)) {
        break;
      }
      const decided = await this.#run(round);
      if (decided === "outbid") {
        await this.#ballots.backOff();
      } else if (decided === "prepare-again") {
        this.#ballots.recordWait();
      } else {
        return decided;
      }
    }

    const reason = "timed out competing with other updates";
    throw new DndError("timeout", `Cannot update ${JSON.stringify(this.#key)}: ${reason}`);
  }

  /** One round of Paxos. */
  async #run(round: Round<Results>): Promise<Decided | "outbid" | "prepare-again"> {
    const [replicas, key, { ballot }] = [this.#replicas, this.#key, round];

    // 1. Prepare.
    const votes = await replicas.poll({ key, ballot });
    if (this.#ballots.isOutbid(votes)) {
      return "outbid";
    }
    const found = findCurrentState(votes, this.#node.times());
    const current = hasMetTransaction(found) ? await this.#findBase(ballot, found) : found;
    if (current === "prepare-again") {
      return current;
    }
    const fullDisks = current.partialWrite && (await this.#writeBackBase(current));

    // 2. Evaluate. Do not await anything between here and the Accept. A command could time out
    // meanwhile and be reported as `not-applied`, although its result is about to be proposed.
    const assertNoAwait = forbidAwait("a result is proposed as soon as it is evaluated");
    const { entry, results, proposal } = this.#evaluate(round, current, fullDisks);
    const decided = this.#outcomeOf(entry, results, this.#isContended(round, current));
    if (proposal === undefined) {
      return (await this.#endUnchanged(ballot, current)) ?? decided;
    }

    // 3. Accept.
    this.#checkSpace(entry, votes);
    this.#recordAttempt(round, current, results);
    assertNoAwait();
    if (this.#ballots.isOutbid(await replicas.poll({ key, ballot, proposal }))) {
      // Do not retry a delete whose write-back has failed. The next Prepare could miss the value,
      // and propose an older state, which would not supersede the proposal that was just sent.
      if (fullDisks !== undefined) {
        throw fullDisks;
      }
      return "outbid";
    }

    // 4. Commit. This supersedes all other attempts, even those with a command that is now refused.
    // It waits for no intent: a transaction that can still be decided has finished this proposal.
    this.#proposed = [results];
    const { acked } = await replicas.ignoringIntents().store(entry);
    this.#node.shrinker.shrinkUpdate(key, ballot, proposal);
    decided.acked = acked;
    return decided;
  }

  /** Returns the state that the votes show, once any transaction with an intent on it has ended. */
  #findBase(ballot: string, found: CurrentState): Promise<CurrentState | "prepare-again"> {
    this.#intentWaits ??= new IntentWaits(this.#node.settler, this.#signal, this.#onIntentWait);
    return this.#intentWaits.findBase(this.#key, ballot, found);
  }

  /**
   * If only some voters have the newest entry, writes it back to a majority. A later quorum could
   * otherwise miss the entry that this round builds on or reports. A committed entry needs no
   * write-back before a new proposal, because a majority has accepted its proposal.
   *
   * @returns the error of disks that are too full for the entry
   */
  async #writeBackBase({ kind, partialWrite }: CurrentState): Promise<DndError | undefined> {
    try {
      if (kind === "written" && partialWrite !== undefined) {
        await this.#replicas.writeBack(partialWrite);
      }
      return undefined;
    } catch (error) {
      if (!hasCode(error, "storage-full")) {
        throw error;
      }
      return error as DndError;
    }
  }

  /** Ends a round that has changed nothing. The state that it reports must be on a majority. */
  async #endUnchanged(ballot: string, current: CurrentState): Promise<"outbid" | undefined> {
    if (current.kind === "committed" && current.partialWrite !== undefined) {
      await this.#replicas.writeBack(current.partialWrite);
    }
    const accept = current.hasIntent && intentReplacementFor({ key: this.#key, ballot, current });
    const isOutbid = accept !== false && this.#ballots.isOutbid(await this.#replicas.poll(accept));
    return isOutbid ? "outbid" : undefined;
  }

  /** Returns the next state, the commands' results, and the proposal if they need one. */
  #evaluate(round: Round<Results>, current: CurrentState, fullDisks: DndError | undefined) {
    const { clock, maxReceipts } = this.#node;
    const { ballot } = round;
    const earlierResults = adoptedResults(round, current);
    const pending = earlierResults === undefined ? this.#commands : [];
    const receipts = new Receipts(current.receipts, versionTime(ballot));
    const state = new KeyState(this.#key, current.entry, { ballot, clock, receipts });
    const results = evaluateAll(new Map<string, KeyState>().set(this.#key, state), pending);
    const entry = state.finish();

    // Go on without the write-back only for a delete, with which clients free space.
    const hasChanges = results.some(isApplied);
    if (fullDisks !== undefined && !(hasChanges && entry.value === undefined)) {
      throw fullDisks;
    }

    const proposal = needsAccept(round, current, results.some(needsDecision))
      ? proposalFor(round, current, { entry, receipts: receipts.encode(maxReceipts) }, hasChanges)
      : undefined;
    return { entry, results: earlierResults ?? results, proposal };
  }

  /**
   * Fails before the Accept if too many disks are full. The others would store the proposal, and a
   * round could finish it long after the client has seen the error.
   */
  #checkSpace({ key, value }: Entry, votes: readonly Vote[]): void {
    if (value !== undefined && !this.#replicas.hasSpace(key, votes)) {
      throw diskFullError();
    }
  }

  #outcomeOf(entry: Entry, results: Results, isContended: boolean): Decided {
    const committed = new Map<string, Entry>().set(this.#key, entry);
    const contendedKeys = isContended ? new Set([this.#key]) : NO_KEYS;
    return { committed, results, acked: 0, contendedKeys };
  }

  /** Whether another node has just changed the key, even if its round has not met this one. */
  #isContended({ selfId, ballot }: Round, { attempts }: CurrentState): boolean {
    const since = versionTime(ballot) - CONTENTION_WINDOW_MS;
    return (
      this.#ballots.wasOutbid ||
      attempts.some((each) => each.memberId !== selfId && versionTime(each.ballot) > since)
    );
  }

  #recordAttempt(round: Round<Results>, current: CurrentState, results: Results): void {
    this.#proposed.push(results);
    if (adoptedResults(round, current) === undefined && results.some(isApplied)) {
      this.#ownAttempts.set(round.ballot, results);
    }
  }
}
