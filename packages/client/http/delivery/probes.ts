// An overdue request may be too large or unsafe to hedge, or the budget may have no room for that.
// A *probe* then tells a slow node from one that is gone: a health check, which the node answers
// without queueing. A node gets one at a time.
//
// A failed probe could also be the fault of this process or its network. The client therefore
// leaves the node only if another one does better.
import { nextPoll, performance, resultWithin } from "@dnd/async";
import type { Endpoint } from "../failover/endpoint.ts";
import type { Health, Question } from "../failover/health_checks.ts";
import type { NodeSelector } from "../failover/node_selector.ts";
import { SILENCE_RATIO } from "./hedge_delay.ts";
import type { RetryBudget } from "./retry_budget.ts";

/** The least time between two probes of a node. */
export const PROBE_INTERVAL_MS = 500;

const RANKS: Record<Health, number> = { silent: 0, failed: 1, passed: 2 };

export class Probes {
  readonly #nodes: NodeSelector;
  readonly #budget: RetryBudget;
  readonly #suspects = new Set<Endpoint>();

  constructor(nodes: NodeSelector, budget: RetryBudget) {
    this.#nodes = nodes;
    this.#budget = budget;
  }

  /**
   * Probes a node in the background, unless it has just been probed.
   *
   * @param patienceMs how long the node has before the others are asked
   */
  suspect(endpoint: Endpoint, question: Question, patienceMs: number): void {
    // While all nodes seem to be slow, the probes of many clients would make them slower still.
    const slowMs = this.#budget.isLow ? this.#nodes.checks.timeoutMs : 0;
    const intervalMs = Math.max(PROBE_INTERVAL_MS, patienceMs, slowMs);
    if (
      !this.#suspects.has(endpoint) &&
      endpoint.takeTurn(`probe ${question}`, intervalMs) === 0 &&
      this.#budget.tryPay("probe")
    ) {
      this.#suspects.add(endpoint);
      void this.#compare(endpoint, question, Math.max(patienceMs, slowMs / 2)).then(() =>
        this.#suspects.delete(endpoint),
      );
    }
  }

  async #ask(node: Endpoint, question: Question): Promise<Health> {
    const askedAt = performance.now();
    const health = await this.#nodes.checks.ask(node, question);
    this.#nodes.latency.recordProbe(askedAt);
    return health;
  }

  async #compare(suspect: Endpoint, question: Question, patienceMs: number): Promise<void> {
    const nodes = this.#nodes;
    const { timeoutMs } = nodes.checks;
    let health: Health = "silent";
    const answered = this.#ask(suspect, question).then((result) => (health = result));
    const rankAfter = async (waitMs: number) => {
      await resultWithin(answered, waitMs);
      // If this process was blocked, the answer is in the socket.
      await nextPoll();
      return RANKS[health];
    };

    if ((await rankAfter(patienceMs)) === RANKS.passed) {
      return;
    }

    let hasOtherAnswered = false;
    let hasLeft = false;
    const askedAt = performance.now();
    const askOther = async (other: Endpoint) => {
      const rank = RANKS[await this.#ask(other, question)];
      const silenceMs = SILENCE_RATIO * (performance.now() - askedAt);
      hasOtherAnswered ||= rank > RANKS.silent;
      if (rank > RANKS[health] && rank > (await rankAfter(silenceMs)) && !hasLeft) {
        hasLeft = true;
        // If the other node has nearly timed out as well, both may only be slow.
        nodes.recordWin(other, [{ endpoint: suspect, isSilent: silenceMs <= timeoutMs }]);
      }
    };
    await Promise.all(this.#othersThan(suspect).map(askOther));

    if (question === "has-majority" && RANKS[health] === RANKS.failed && !hasOtherAnswered) {
      // The only node that answers has no majority, so writes need not wait for one (tags.ts).
      nodes.outages.record([], 1);
    }
  }

  /** Returns the next two nodes. If a majority is left, one of them normally belongs to it. */
  #othersThan(suspect: Endpoint): Endpoint[] {
    const first = this.#nodes.next({ busy: [suspect] });
    const second = first && this.#nodes.next({ busy: [suspect, first] });
    return [first, second].filter((endpoint) => endpoint !== undefined);
  }
}
