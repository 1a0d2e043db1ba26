// The I/O of shrinking the proposals that this node commits. paxos/shrinking.ts has the rules.
//
// The queues are only in memory. Losing a part of them is safe: those proposals keep their values
// until they are swept.
import { sleepInBackground, withTimeout } from "@dnd/async";
import type { PaxosMessage, Proposal } from "@dnd/protocol";
import type { Clock } from "@dnd/store/replica";
import type { StrictReplicas } from "../coordinator/strict_replicas.ts";
import { RPC_TIMEOUT_MS } from "../link/link.ts";
import { toRegister } from "../paxos/registers.ts";
import {
  type CommittedRecord,
  pinKeyAt,
  isPinned,
  MIN_SHRINK_BYTES,
  type Shrinker,
  shrunkenRecord,
  shrunkenUpdate,
} from "../paxos/shrinking.ts";
import { mapInChunks } from "./transaction/in_chunks.ts";

/** The records of this time share one read of the pin, and the updates of a key one write. */
const INTERVAL_MS = 100;
const PINNED_INTERVAL_MS = 1_000;

/** Limits the memory of the records that wait for a pin to end. The oldest are given up. */
const MAX_WAITING_BYTES = 16 * 1024 * 1024;
const RECORD_OVERHEAD_BYTES = 300;

interface ShrinkerNode {
  clock: Clock;
  /** Returns replicas that ignore intents, and that a signal stops. */
  replicasFor: (signal: AbortSignal) => StrictReplicas;
}

export class ProposalShrinker implements Shrinker {
  readonly #node: ShrinkerNode;
  readonly #updates = new Map<string, PaxosMessage>();
  /** The oldest first. */
  readonly #records = new Set<CommittedRecord>();
  #waitingBytes = 0;
  #state: "idle" | "running" | "closed" = "idle";

  constructor(node: ShrinkerNode) {
    this.#node = node;
  }

  shrinkUpdate(key: string, ballot: string, proposal: Proposal): void {
    if ((proposal.entry?.value?.length ?? 0) >= MIN_SHRINK_BYTES) {
      this.#updates.set(key, shrunkenUpdate(key, ballot, proposal));
      void this.#run();
    }
  }

  shrinkRecord(committed: CommittedRecord, decisionBytes: number): void {
    if (decisionBytes - receiptBytesOf(committed) < MIN_SHRINK_BYTES) {
      return;
    }

    this.#records.add(committed);
    this.#waitingBytes += RECORD_OVERHEAD_BYTES + receiptBytesOf(committed);
    for (const oldest of this.#records) {
      if (this.#waitingBytes <= MAX_WAITING_BYTES) {
        break;
      }
      this.#remove(oldest);
    }
    void this.#run();
  }

  close(): void {
    this.#state = "closed";
  }

  /** Works until both queues are empty, unless that is already happening. */
  async #run(): Promise<void> {
    if (this.#state !== "idle") {
      return;
    }

    this.#state = "running";
    for (let delayMs = INTERVAL_MS; this.#updates.size + this.#records.size > 0;) {
      await sleepInBackground(delayMs);
      if (this.#state !== "running") {
        return;
      }

      const updates = [...this.#updates.values()];
      this.#updates.clear();
      const [, arePinned] = await Promise.all([this.#store(updates), this.#shrinkRecords()]);
      delayMs = arePinned ? PINNED_INTERVAL_MS : INTERVAL_MS;
    }
    this.#state = this.#state === "running" ? "idle" : this.#state;
  }

  /** Returns true if the records have to wait. */
  async #shrinkRecords(): Promise<boolean> {
    // Choose the records before the pin is read. One that ends meanwhile may be needed by a backup
    // whose pin this read has missed.
    const records = [...this.#records];
    if (records.length === 0) {
      return false;
    }
    const now = Math.floor(this.#node.clock.earliest());
    if (await this.#mayBePinned(now)) {
      return true;
    }

    records.forEach((each) => this.#remove(each));
    await this.#store(records.map((each) => shrunkenRecord(each, now)));
    return false;
  }

  async #mayBePinned(now: number): Promise<boolean> {
    const lookUp = async (replicas: StrictReplicas) =>
      isPinned((await replicas.lookUp(pinKeyAt(now), "header")).record?.version, now);
    // Take any failure for a pin. The records wait, and the pin is read again.
    return this.#call(lookUp).catch(() => true);
  }

  /** Writes the registers directly. An acceptor would refuse a decision that has waited long. */
  async #store(messages: readonly PaxosMessage[]): Promise<void> {
    await mapInChunks(messages, (chunk) => [
      // Ignoring a failure is safe: repairs spread what any replica has, or else the sweep comes.
      this.#call((replicas) =>
        Promise.allSettled(chunk.map((each) => replicas.store(toRegister(each)))),
      ).catch(() => undefined),
    ]);
  }

  #call<T>(work: (replicas: StrictReplicas) => Promise<T>): Promise<T> {
    const { replicasFor } = this.#node;
    return withTimeout((signal) => work(replicasFor(signal)), { timeoutMs: RPC_TIMEOUT_MS });
  }

  #remove(committed: CommittedRecord): void {
    if (this.#records.delete(committed)) {
      this.#waitingBytes -= RECORD_OVERHEAD_BYTES + receiptBytesOf(committed);
    }
  }
}

function receiptBytesOf({ receipts }: CommittedRecord): number {
  const sizes = receipts.flatMap(({ key, receipts: ofKey }) => [
    key.length,
    ...ofKey.map(({ idempotencyKey, response }) => idempotencyKey.length + response.length),
  ]);
  return sizes.reduce((sum, bytes) => sum + bytes, 0);
}
