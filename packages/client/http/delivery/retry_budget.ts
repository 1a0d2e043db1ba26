// Repeats help while one node is in trouble, and do harm when all are: they multiply the load that
// has caused the trouble. A client therefore has one *budget* for all requests that it adds, and
// successes refill it, as in gRPC's retry throttling.
//
// The loss of a node must not exhaust it. A call that moves away from a failed node is therefore
// free, because it adds no load: the next node does the work in place of the first.
import { performance } from "@dnd/async";

const MAX_TOKENS = 10;

/** A probe is far cheaper for a node than a request on keys. */
const COSTS = { retry: 1, hedge: 1, probe: 0.1 };

/** Hedges leave this much for retries. A few in a row are enough to find a node that works. */
const RESERVED_TOKENS = 8;

const TOKENS_PER_SUCCESS = 0.1;

/** A large batch earns more, or a burst of them could not afford its few retries. */
const TOKENS_PER_CALL = 0.01;

/** Without this, a client whose calls all wait for a retry could never earn one. */
const TOKENS_PER_SECOND = 0.25;

export class RetryBudget {
  #tokens = MAX_TOKENS;
  #refilledAt = performance.now();

  /** Whether it cannot pay for a hedge, which suggests that all nodes are slow. */
  get isLow(): boolean {
    return this.#balance() < RESERVED_TOKENS + COSTS.hedge;
  }

  /** Pays for a request, and returns false if the budget cannot. */
  tryPay(purpose: keyof typeof COSTS): boolean {
    const canPay = purpose === "hedge" ? !this.isLow : this.#balance() >= COSTS[purpose];
    if (canPay) {
      this.#tokens -= COSTS[purpose];
    }
    return canPay;
  }

  /** A retry that succeeds has wasted nothing, and is refunded. A hedge has doubled the work. */
  recordSuccess(callCount: number, { isPaidRetry }: { isPaidRetry: boolean }): void {
    const earned = Math.max(TOKENS_PER_SUCCESS, TOKENS_PER_CALL * callCount);
    this.#add(earned + (isPaidRetry ? COSTS.retry : 0));
  }

  #balance(): number {
    const now = performance.now();
    this.#add(((now - this.#refilledAt) / 1000) * TOKENS_PER_SECOND);
    this.#refilledAt = now;
    return this.#tokens;
  }

  #add(tokens: number): void {
    this.#tokens = Math.min(this.#tokens + tokens, MAX_TOKENS);
  }
}
