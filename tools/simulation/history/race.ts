import type { SimulatedNode } from "../cluster/node.ts";
import { chance, pick, randomInt } from "../prng.ts";
import { History } from "./history.ts";
import type { Operation, Outcome } from "./linearizability.ts";
import type { RepeatingClient } from "./repeating_client.ts";

// A key is retired at these limits. That keeps the search short, and makes absent keys common.
const MAX_COMPLETED_CALLS = 30;
const MAX_UNKNOWN_CALLS = 8;

/** Random operations of every kind, which compete for one key at a time. */
export class Race {
  readonly #prefix: string;
  readonly #histories: History[] = [];
  readonly #clients = new Set<RepeatingClient>();
  #current: History;

  constructor(prefix = "race") {
    this.#prefix = prefix;
    this.#current = this.#addHistory();
  }

  /** How many calls have this status, on all keys. */
  count(status: Outcome["status"]): number {
    return this.#histories.reduce((sum, history) => sum + history.count(status), 0);
  }

  /**
   * Sends one operation through a node that is up.
   *
   * @param client sends the operation instead, if it is a write that can be repeated
   */
  call(node: SimulatedNode, timeoutMs?: number, client?: RepeatingClient): Promise<Outcome> {
    const completed = this.#current.count("ok") + this.#current.count("refused");
    if (completed >= MAX_COMPLETED_CALLS || this.#current.count("unknown") >= MAX_UNKNOWN_CALLS) {
      this.#current = this.#addHistory();
    }

    const operation = randomOperation(this.#current);
    if (client === undefined || operation.kind === "read" || operation.kind === "modify") {
      return this.#current.call(node, operation, timeoutMs);
    }
    this.#clients.add(client);
    return this.#current.callRepeatedly(client, operation, timeoutMs);
  }

  /**
   * Delivers the copies that are still on their way, and checks the histories.
   *
   * @throws {InvariantViolation} unless the history of every key is linearizable
   */
  async verify(node: SimulatedNode): Promise<void> {
    await Promise.all([...this.#clients].map((client) => client.deliverLateSends()));
    await Promise.all(this.#histories.map((history) => history.verify(node)));
  }

  #addHistory(): History {
    const history = new History(`${this.#prefix}/${this.#histories.length}`, randomLevel);
    this.#histories.push(history);
    return history;
  }
}

/** An operation without a level has the guarantees of `quorum`, unless it is degraded. */
function randomLevel(): "quorum" | undefined {
  return chance(1 / 2) ? "quorum" : undefined;
}

function randomOperation({ lastVersion }: History): Operation {
  // Large random numbers tell the effects of the calls apart.
  const value = randomInt(1_000_000);
  const ifMatch = lastVersion || "0".repeat(19);

  return pick<Operation>([
    { kind: "read" },
    { kind: "read" },
    { kind: "write", value },
    { kind: "write" },
    { kind: "increment", by: value },
    { kind: "increment", by: value },
    { kind: "increment", by: value },
    { kind: "write", value, ifNoneMatch: "*" },
    { kind: "write", value, ifMatch },
    { kind: "write", ifMatch },
    { kind: "touch" },
    { kind: "modify", effect: { add: value } },
    { kind: "modify", effect: "delete" },
    { kind: "modify", effect: "none" },
  ]);
}
