// Removes the registers of idle keys (see replica/registers.ts for the rule).
//
// An old proposal that the entry does not cover was left by a proposer that failed before its
// commit. It may have been decided, so it is never dropped. A round without commands finishes it,
// and a later sweep removes the registers of that round.
import { withTimeout } from "@dnd/async";
import { type Entry, ownerOf } from "@dnd/protocol";
import pLimit from "p-limit";
import type { NodeContext } from "../peers/context.ts";
import { RPC_TIMEOUT_MS } from "../peers/peer_channel.ts";
import { expiryHorizon, hasExpired, isObsolete } from "../replica/registers.ts";
import { propose } from "./proposer.ts";

/** Limits the reads and the rounds that a sweep has in flight. */
const CONCURRENCY = 16;

export class RegisterSweeper {
  readonly #context: NodeContext;
  #sweptHorizon = 0;
  #running: Promise<void> | undefined;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /** Starts a sweep in the background, if more registers may have expired since the last. */
  runIfDue(signal: AbortSignal): void {
    const horizon = expiryHorizon(this.#context.map);
    if (this.#running === undefined && horizon > 0 && horizon !== this.#sweptHorizon) {
      this.#sweptHorizon = horizon;
      this.#running = this.#sweep(signal).finally(() => (this.#running = undefined));
    }
  }

  /** Resolves when no sweep is running. */
  async idle(): Promise<void> {
    await this.#running;
  }

  async #sweep(signal: AbortSignal): Promise<void> {
    const { map, events } = this.#context;
    const limit = pLimit(CONCURRENCY);

    try {
      for await (const registers of map.reader.scanInternalEntries()) {
        const expired = registers.filter(({ version }) => hasExpired(map, version));
        const obsolete = await limit.map(expired, (register) => this.#inspect(register, signal));
        await map.purge(obsolete.flat());
        if (signal.aborted) {
          return;
        }
      }
    } catch (error) {
      events.emit("syncFailure", { error: error as Error });
    }
  }

  /** Returns an expired register if it can be removed, and nothing otherwise. */
  async #inspect(register: Entry, signal: AbortSignal): Promise<Entry[]> {
    const { key } = register;
    if (signal.aborted) {
      return [];
    }
    if (await isObsolete(this.#context.map, register)) {
      return [register];
    }

    // A quorum without this replica might not see the proposal, and would leave it in place.
    const finish = (deadline: AbortSignal) =>
      propose(this.#context, ownerOf(key), [], deadline, { awaitsAllReplicas: true });
    // Without a quorum, the proposal stays until the next sweep.
    await withTimeout(finish, { timeoutMs: RPC_TIMEOUT_MS, signal }).catch(() => undefined);
    return [];
  }
}
