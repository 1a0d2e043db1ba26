import { kindOf } from "@dnd/api";
import { ClientRequest, type Operation as KeyRequest } from "@dnd/replication";
import { assertNoProgrammingError } from "../cluster/errors.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { invariant } from "../invariant_violation.ts";
import { requestWithin } from "../virtual_time.ts";
import {
  type Call,
  isLinearizable,
  operationsOf,
  type Outcome,
  type Transaction,
} from "./linearizability.ts";
import type { RepeatableWrite, RepeatingClient } from "./repeating_client.ts";
import { outcomeOfError, toRequest, toResult } from "./requests.ts";
import { isWrite, type Operation } from "./specification.ts";

/** An operation that a client can repeat. */
export type Write = Exclude<Operation, { kind: "read" | "modify" | "check" }>;

export interface HistoryOptions {
  /** Returns the level of each operation, or undefined for the default. Default: `quorum`. */
  chooseLevel?: () => "quorum" | undefined;
  /** How far two clocks may be apart, and so how early a value may expire. Default: 0. */
  clockErrorMs?: number | undefined;
}

/**
 * Sends operations and transactions on a few keys, which start out absent, and records their
 * outcomes. A degraded read is left out, and a degraded write counts like one that has timed out,
 * which a running update may discard. Nothing else is excused.
 */
export class History {
  readonly keys: readonly [string, ...string[]];
  /** For each key, the version in the latest response that had one. */
  readonly lastVersions: Map<string, string> = new Map();
  readonly #chooseLevel: () => "quorum" | undefined;
  readonly #clockErrorMs: number;
  readonly #calls: Call[] = [];
  #eventCount = 0;

  constructor(
    keys: readonly [string, ...string[]],
    { chooseLevel = () => "quorum", clockErrorMs = 0 }: HistoryOptions = {},
  ) {
    this.#chooseLevel = chooseLevel;
    this.#clockErrorMs = clockErrorMs;
    this.keys = keys;
  }

  /** How many calls have this status. Those in progress count as unknown. */
  count(status: Outcome["status"]): number {
    return this.#calls.filter(({ outcome }) => outcome.status === status).length;
  }

  /** Sends a request through a node that is up. A request that fails is an outcome too. */
  async call(
    node: SimulatedNode,
    operation: Operation | Transaction,
    timeoutMs?: number,
  ): Promise<Outcome> {
    const { replicator } = node;
    const request = timeoutMs === undefined ? new ClientRequest() : requestWithin(timeoutMs);
    const level = this.#chooseLevel();
    const call = this.#begin(operation);
    call.mayDegrade = level === undefined;

    const requests = operationsOf(call.operation).map(toRequest);
    const options = { r: level, w: level, request };
    const [response] = await Promise.allSettled([
      operation.kind === "transaction"
        ? replicator.coordinator.transact(requests, options)
        : replicator.coordinator.execute(requests[0] as KeyRequest, options),
    ]);
    if (response.status === "rejected") {
      assertNoProgrammingError(response.reason);
    }
    if (!node.isUp || node.replicator !== replicator) {
      // The process has ended, so its response never reaches the client.
      return call.outcome;
    }
    return request.isDegraded ? call.outcome : this.#end(call, response, false);
  }

  /** Sends a write through a client that repeats it. All its sends count as one call. */
  async callRepeatedly(
    client: RepeatingClient,
    operation: Write | Transaction,
    timeoutMs?: number,
  ): Promise<Outcome> {
    const call = this.#begin(operation);
    const requests = operationsOf(call.operation).map(toRequest);
    const write = requests[0] as RepeatableWrite;

    // The client does not tell whether an answer is degraded, which an unconditional write can be.
    const isTransaction = operation.kind === "transaction";
    const isUnconditional = !isTransaction && kindOf(write) !== "update";
    const w = isUnconditional ? "quorum" : this.#chooseLevel();
    if (isUnconditional) {
      // Its TTL counts from the timestamp of the client, whose clock may be wrong.
      call.startedAt = undefined;
    }
    const [response] = await Promise.allSettled([
      isTransaction
        ? client.transact(requests, { w, timeoutMs })
        : client.write(write, { w, timeoutMs }),
    ]);
    return this.#end(call, response, true);
  }

  /**
   * Reads the final state through a node, and checks the whole history.
   *
   * @throws {InvariantViolation}
   */
  async verify(node: SimulatedNode): Promise<void> {
    for (const key of this.keys) {
      const { status } = await this.call(node, { kind: "read", key });
      invariant(status === "ok", `${node.id} cannot read the final state of "${key}"`);
    }

    const calls = this.#calls.map((call) => JSON.stringify(call)).join("\n");
    invariant(
      isLinearizable(this.#calls),
      `The history of ${this.keys.join(", ")} is not linearizable:\n${calls}`,
    );
  }

  #begin(request: Operation | Transaction): Call {
    const withKey = (each: Operation) => ({ key: this.keys[0], ...each });
    const operation =
      request.kind === "transaction"
        ? { ...request, operations: request.operations.map(withKey) }
        : withKey(request);

    const status = operationsOf(operation).some(isWrite) ? "unknown" : "not-applied";
    const call: Call = { operation, outcome: { status }, start: this.#eventCount++, end: Infinity };
    call.startedAt = Date.now();
    this.#calls.push(call);
    return call;
  }

  #end(call: Call, response: PromiseSettledResult<unknown>, isRepeated: boolean): Outcome {
    call.end = this.#eventCount++;
    call.endedAt = Date.now() + this.#clockErrorMs;
    if (response.status === "rejected") {
      call.outcome = outcomeOfError(response.reason) ?? call.outcome;
      return call.outcome;
    }

    const isTransaction = call.operation.kind === "transaction";
    const responses = isTransaction ? (response.value as unknown[]) : [response.value];
    const results = operationsOf(call.operation).map((operation, index) => {
      const result = toResult(operation, responses[index], isRepeated || isTransaction);
      if (operation.key !== undefined && result.version !== undefined) {
        this.lastVersions.set(operation.key, result.version);
      }
      return result;
    });
    call.outcome = isTransaction ? { status: "ok", results } : { status: "ok", ...results[0] };
    return call.outcome;
  }
}
