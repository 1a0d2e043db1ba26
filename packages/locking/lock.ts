// The lock behind `lock()`, shared by the HTTP client and the embedded node. A lock is a key with a
// TTL, whose value names its holder. Every write of it is conditional and at `quorum`, so consensus
// puts them in a single order:
//
//     acquire   put if the key is absent
//     renew     put if the key has the version that the holder knows
//     release   delete on the same condition
//
// Each write derives its version from the state before it, even from an expired or deleted one. The
// version of the acquiring write is therefore a fencing token (the "sequencer" of Burrows, "The
// Chubby Lock Service", 2006, section 2.4).
//
// A write whose outcome is unknown needs no special case. The next attempt reads the key, and if it
// finds its own holder id, it continues from that version. A write that takes effect after its
// caller has given up carries a TTL like any other, and so delays others by at most that.
//
// This file acquires a lock, and lease.ts keeps it.
import { DndError, hasCode, invalidArgument, type Lock, type LockOptions } from "@dnd/api";
import { MAX_TIMEOUT_MS, performance, sleep, withTimeout } from "@dnd/async";
import { Lease, leaseEnd } from "./lease.ts";
import { lockClosedError, isTransient, LockRecord, type LockTarget } from "./lock_record.ts";

/** The `ttlMs` of a lock that does not set one. */
export const DEFAULT_LOCK_TTL_MS = 15_000;

/** A shorter lease would be over before a consensus round has confirmed it. */
const MIN_TTL_MS = 100;

const INITIAL_POLL_WINDOW_MS = 20;
const MAX_POLL_WINDOW_MS = 300;

/**
 * The limit while the lock changes hands between polls. With the longer one, the lock would often
 * lie free, and newcomers, whose windows are still short, would starve those that have waited.
 */
const MAX_BUSY_POLL_WINDOW_MS = 100;

/**
 * If a write has an unknown outcome when `waitMs` is over, the caller may already hold the lock.
 * This many further attempts are made to find out.
 */
const MAX_ATTEMPTS_AFTER_WAIT = 2;

/** Waits for a lock, and starts to renew it. See `KeyValue.lock()` for the options and errors. */
export async function acquireLock(target: LockTarget, options: LockOptions = {}): Promise<Lock> {
  const { ttlMs, waitMs, signal } = checkOptions(options);
  signal?.throwIfAborted();

  const record = new LockRecord(target, ttlMs);
  const acquisition = waitForLock(record, { waitMs, signal });
  try {
    const sentAt = await withTimeout(acquisition, { signal });
    return new Lease(record, sentAt);
  } catch (error) {
    // The caller gets no lock, but an acquiring write may have succeeded or still be in flight.
    // Wait for it in the background and remove the key, or it would block other waiters for a TTL.
    const undo = () => record.remove();
    const undone = acquisition.then(undo, undo);
    if (hasCode(error, "closed")) {
      // A closing node waits for this call, but not for work in the background.
      await undone;
      throw lockClosedError(target.key, record.mayBeOwned ? "unknown" : "not-applied");
    }
    throw error;
  }
}

/** Polls until the lock is acquired, and returns when the acquiring write was sent. */
async function waitForLock(
  record: LockRecord,
  { waitMs, signal }: { waitMs: number; signal: AbortSignal | undefined },
): Promise<number> {
  const { key, closing, onContention } = record.target;
  const waitEndsAt = performance.now() + waitMs;
  let windowMs = INITIAL_POLL_WINDOW_MS;
  let attemptsAfterWait = 0;

  for (let attempt = 1; ; attempt++) {
    signal?.throwIfAborted();
    if (closing.aborted) {
      throw lockClosedError(key);
    }

    const { rivalId } = record;
    let failure: Error | undefined;
    try {
      const sentAt = await tryLock(record, signal);
      if (sentAt !== undefined) {
        return sentAt;
      }
      onContention?.();
    } catch (error) {
      // Network errors are normally retried. If the very first attempt reaches no dnd node, though,
      // the URL is probably wrong, and retrying would hide that for as long as the caller waits.
      const isMisconfigured = attempt === 1 && suggestsWrongUrl(error) && !record.mayBeOwned;
      if (isMisconfigured || !isTransient(error)) {
        throw error;
      }
      failure = error as DndError;
    }

    const remainingMs = waitEndsAt - performance.now();
    if (remainingMs > 0) {
      const delayMs = (windowMs * (1 + Math.random())) / 2;
      await sleep(Math.min(delayMs, remainingMs), signal, closing);
      const isBusy = record.rivalId !== rivalId;
      windowMs = Math.min(2 * windowMs, isBusy ? MAX_BUSY_POLL_WINDOW_MS : MAX_POLL_WINDOW_MS);
    } else if (!record.mayBeOwned || ++attemptsAfterWait > MAX_ATTEMPTS_AFTER_WAIT) {
      const message = `Cannot lock ${JSON.stringify(key)}: another holder has it`;
      throw failure ?? new DndError("lock-held", message);
    }
  }
}

/**
 * Whether the address is unreachable, or is served by something other than dnd. A 5xx response does
 * not count, because it may come from a proxy whose node is restarting.
 */
function suggestsWrongUrl(error: unknown): boolean {
  const isFromOtherServer =
    error instanceof DndError && error.code === "invalid-response" && error.status < 500;
  return isFromOtherServer || hasCode(error, "unreachable");
}

/**
 * Returns when the acquiring write was sent, or undefined if another holder has the lock. It reads
 * first, so that waiters neither write to disk nor compete with the holder's renewals.
 */
async function tryLock(
  record: LockRecord,
  signal: AbortSignal | undefined,
): Promise<number | undefined> {
  const key = JSON.stringify(record.target.key);

  const state = await record.read({ signal });
  if (state === "not-a-lock") {
    throw new DndError("wrong-type", `Cannot lock ${key}: the key has an ordinary value`);
  }
  if (state === "held") {
    return undefined;
  }

  const sentAt = performance.now();
  if (!(await record.write())) {
    // The key has changed since the read. Usually another waiter was faster, but an earlier write
    // of this waiter may also have arrived late. In that case the lock is its own, so try again.
    const isOwnWrite = record.mayBeOwned && (await record.read({ signal })) === "owned";
    return isOwnWrite ? tryLock(record, signal) : undefined;
  }
  if (performance.now() >= leaseEnd(sentAt, record.ttlMs)) {
    const reason = `acquiring it took most of its TTL of ${record.ttlMs} ms`;
    throw new DndError("timeout", `Cannot lock ${key}: ${reason}`);
  }
  return sentAt;
}

function checkOptions(options: LockOptions): LockOptions & { ttlMs: number; waitMs: number } {
  const { ttlMs = DEFAULT_LOCK_TTL_MS, waitMs = Infinity, signal } = options;
  if (!Number.isFinite(ttlMs) || ttlMs < MIN_TTL_MS || ttlMs > MAX_TIMEOUT_MS) {
    const expected = `between ${MIN_TTL_MS} ms and 24 days`;
    throw invalidArgument(`Invalid TTL of ${ttlMs} ms for a lock: expected ${expected}`);
  }
  if (typeof waitMs !== "number" || Number.isNaN(waitMs) || waitMs < 0) {
    throw invalidArgument(`Invalid wait of ${waitMs} ms for a lock: expected 0 or more`);
  }
  return { ttlMs, waitMs, signal };
}
