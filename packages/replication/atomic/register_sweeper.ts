// Removes the registers of idle keys (see paxos/registers.ts for the rule).
//
// An old proposal that the entry does not cover was left by a proposer that failed before its
// commit. It may have been decided, so it is never dropped. A round without commands finishes it,
// and a later sweep removes the registers of that round. The same round replaces an intent, and the
// record of a transaction is settled instead.
import { Semaphore, Throttle, withTimeout } from "@dnd/async";
import { type Entry, isRecordKey, ownerOf } from "@dnd/protocol";
import { versionTime } from "@dnd/store/replica";
import type { NodeContext } from "../context.ts";
import { RPC_TIMEOUT_MS } from "../link/link.ts";
import { BALLOT_LIFETIME_MS } from "../paxos/registers.ts";
import { expiryHorizon, hasExpired, isObsolete } from "../replica/register_expiry.ts";
import { finishProposal } from "./proposer_node.ts";

/**
 * The transfer rate that a round's timeout assumes. It is low, because the value crosses each link
 * up to three times.
 */
const MIN_BYTES_PER_MS = 4;

/**
 * The time over which a sweep is spread under load. All replicas sweep at once, so a sweep should
 * be slow, but it must end well before the next one is due.
 */
const SWEEP_TIME_MS = BALLOT_LIFETIME_MS / 2;

/** Limits the rounds that a sweep has in flight. */
const CONCURRENCY = 16;

export class RegisterSweeper {
  /** The time before which the last complete sweep has removed every register. */
  sweptUpTo = 0;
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
    const { map, pacer, tasks, events, quarantine } = this.#context;
    const slots = new Semaphore(CONCURRENCY);
    using task = tasks.start("sweep", map.recordCount - map.size - map.tombstoneCount);
    const throttle = new Throttle(pacer, {
      total: task.total,
      withinMs: SWEEP_TIME_MS,
      // Do not throttle while a quarantine waits for this sweep, or the disk needs the space.
      isUrgent: () => quarantine.isOutdated || map.disk.isFull(),
    });

    const startedAt = map.clock.latest();
    let oldestLeft = map.clock.confirmed();
    const recordLeft = ({ version }: Entry) => {
      oldestLeft = Math.min(oldestLeft, versionTime(version));
    };

    try {
      for await (const page of map.reader.scanInternalEntries()) {
        signal.throwIfAborted();
        // Skip registers that were written after the sweep began. The throttle's rate does not
        // allow for them, so clients that create ascending keys could keep the scan from ending.
        const counted = page.filter(({ version }) => versionTime(version) < startedAt);
        for await (const { slice, overdueMs } of throttle.slicesOf(counted)) {
          signal.throwIfAborted();
          const { expired = [], live = [] } = Object.groupBy(slice, ({ version }) =>
            hasExpired(map, version) ? "expired" : "live",
          );
          live.forEach(recordLeft);
          const purge = () => this.#purgeObsolete(expired);
          const unfinished =
            expired.length > 0 ? await pacer.run(purge, { signal, overdueMs }) : [];
          unfinished.forEach(recordLeft);
          await Promise.all(
            unfinished.map((register) => slots.run(() => this.#finish(register, signal))),
          );
          task.advance(slice.length);
        }
      }
      this.sweptUpTo = oldestLeft;
    } catch (error) {
      if (!signal.aborted) {
        events.emit("syncFailure", { error: error as Error });
      }
    }
  }

  /** Purges the obsolete registers among `expired`, and returns the unfinished proposals. */
  async #purgeObsolete(expired: Entry[]): Promise<Entry[]> {
    const { map } = this.#context;
    const areObsolete = await Promise.all(expired.map((register) => isObsolete(map, register)));
    await map.purge(expired.filter((_, position) => areObsolete[position]));
    return expired.filter((_, position) => !areObsolete[position]);
  }

  async #finish({ key, value }: Entry, signal: AbortSignal): Promise<void> {
    const owner = ownerOf(key);
    const finish = (signal: AbortSignal): Promise<unknown> =>
      isRecordKey(owner)
        ? this.#context.settler.settle(owner, signal)
        : finishProposal(this.#context, owner, signal);
    const transferMs = (value?.length ?? 0) / MIN_BYTES_PER_MS;
    const timeoutMs = Math.min(RPC_TIMEOUT_MS + transferMs, BALLOT_LIFETIME_MS);
    // Ignoring a failure is safe: the proposal stays, and the next sweep tries again.
    await withTimeout(finish, { timeoutMs, signal }).catch(() => undefined);
  }
}
