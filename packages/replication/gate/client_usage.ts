// Tells the *light* clients of a resource from those that load it.
//
// The queues alone cannot. A client that has been refused sends small requests at long intervals,
// and so has no more waiting than one that never had much to send. What differs is how many
// operations each has lately been served.
import { performance } from "@dnd/async";
import type { ClientId } from "./client_request.ts";

/** The usage is that of the current period and the previous one. */
const PERIOD_MS = 2_000;

/** A light client has less than this share of the typical usage. */
const LIGHT_SHARE = 0.5;

export class ClientUsage {
  #current = new Map<ClientId | undefined, number>();
  #previous = new Map<ClientId | undefined, number>();
  #endsAt = 0;
  /** The sum of all clients' usages, and of their squares. */
  #sum = 0;
  #squareSum = 0;

  /** Counts an operation that starts. */
  record(clientId: ClientId | undefined): void {
    this.#endPeriodIfDue();
    this.#sum++;
    this.#squareSum += 2 * this.#usageOf(clientId) + 1;
    this.#current.set(clientId, (this.#current.get(clientId) ?? 0) + 1);
  }

  isLight(clientId: ClientId | undefined): boolean {
    this.#endPeriodIfDue();
    // Average over the operations, and not over the clients, of which many may be nearly idle.
    const typical = this.#squareSum / Math.max(this.#sum, 1);
    return this.#usageOf(clientId) + 1 < LIGHT_SHARE * typical;
  }

  #usageOf(clientId: ClientId | undefined): number {
    return (this.#current.get(clientId) ?? 0) + (this.#previous.get(clientId) ?? 0);
  }

  #endPeriodIfDue(): void {
    const now = performance.now();
    if (now < this.#endsAt) {
      return;
    }

    if (now >= this.#endsAt + PERIOD_MS) {
      this.#current.clear();
    }
    this.#previous = this.#current;
    this.#current = new Map();
    this.#endsAt = now + PERIOD_MS;
    this.#sum = this.#previous.values().reduce((sum, count) => sum + count, 0);
    this.#squareSum = this.#previous.values().reduce((sum, count) => sum + count ** 2, 0);
  }
}
