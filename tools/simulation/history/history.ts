import { DndError, kindOf } from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import { type ChangeFunction, ClientRequest, type Replicator } from "@dnd/replication";
import { assertNoProgrammingError } from "../cluster/errors.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { assertFitForClients } from "../cluster/registers.ts";
import { invariant } from "../invariant_violation.ts";
import { putOrDelete } from "../scenarios/fixtures.ts";
import { requestWithin } from "../virtual_time.ts";
import { type Call, isLinearizable, type Operation, type Outcome } from "./linearizability.ts";
import type { RepeatableWrite, RepeatingClient } from "./repeating_client.ts";

/** An operation that a client can repeat. */
export type Write = Exclude<Operation, { kind: "read" | "modify" }>;

/**
 * Sends operations on one key, which starts out absent, and records their outcomes. A degraded read
 * is left out, and a degraded write counts like one that has timed out, which a running update may
 * discard. Nothing else is excused.
 */
export class History {
  readonly key: string;
  /** The version in the latest response that had one. */
  lastVersion = "";
  readonly #chooseLevel: () => "quorum" | undefined;
  readonly #calls: Call[] = [];
  #eventCount = 0;

  /** @param chooseLevel returns the level of each operation, or undefined for the default */
  constructor(key: string, chooseLevel: () => "quorum" | undefined = () => "quorum") {
    this.#chooseLevel = chooseLevel;
    this.key = key;
  }

  /** How many calls have this status. Those in progress count as unknown. */
  count(status: Outcome["status"]): number {
    return this.#calls.filter(({ outcome }) => outcome.status === status).length;
  }

  /** Sends an operation through a node that is up. A request that fails is an outcome too. */
  async call(node: SimulatedNode, operation: Operation, timeoutMs?: number): Promise<Outcome> {
    const { replicator } = node;
    const request = timeoutMs === undefined ? new ClientRequest() : requestWithin(timeoutMs);
    const level = this.#chooseLevel();
    const call = this.#begin(operation);
    call.mayDegrade = level === undefined;

    const [result] = await Promise.allSettled([this.#send(replicator, operation, level, request)]);
    if (result.status === "rejected") {
      assertNoProgrammingError(result.reason);
    }
    if (!node.isUp || node.replicator !== replicator) {
      // The process has ended, so its response never reaches the client.
      return call.outcome;
    }
    return request.isDegraded ? call.outcome : this.#end(call, result);
  }

  /** Sends a write through a client that repeats it. All its copies count as one call. */
  async callRepeatedly(
    client: RepeatingClient,
    operation: Write,
    timeoutMs?: number,
  ): Promise<Outcome> {
    const call = this.#begin(operation);
    const sent = toWriteOperation(this.key, operation);
    // The client does not tell whether an answer is degraded, which only an update never is.
    const w = kindOf(sent) === "update" ? this.#chooseLevel() : "quorum";
    const write = client.write(sent, { w, timeoutMs });
    const [result] = await Promise.allSettled([write.then(({ entry }) => entry)]);

    const outcome = this.#end(call, result);
    if (outcome.status === "ok" && operation.kind !== "increment") {
      outcome.omitsValue = outcome.value === undefined;
    }
    return outcome;
  }

  /**
   * Reads the final state through a node, and checks the whole history.
   *
   * @throws {InvariantViolation}
   */
  async verify(node: SimulatedNode): Promise<void> {
    const { status } = await this.call(node, { kind: "read" });
    invariant(status === "ok", `${node.id} cannot read the final state of "${this.key}"`);

    const calls = this.#calls.map((call) => JSON.stringify(call)).join("\n");
    invariant(isLinearizable(this.#calls), `"${this.key}" is not linearizable:\n${calls}`);
  }

  #begin(operation: Operation): Call {
    const outcome: Outcome = { status: operation.kind === "read" ? "not-applied" : "unknown" };
    const call: Call = { operation, outcome, start: this.#eventCount++, end: Infinity };
    this.#calls.push(call);
    return call;
  }

  #end(call: Call, result: PromiseSettledResult<Entry | number | undefined>): Outcome {
    call.end = this.#eventCount++;
    if (result.status === "rejected") {
      call.outcome = outcomeOfError(result.reason) ?? call.outcome;
    } else if (result.value === undefined) {
      call.outcome = { status: "ok" };
    } else if (typeof result.value === "number") {
      call.outcome = { status: "ok", value: result.value };
    } else {
      const { value, version } = assertFitForClients(result.value);
      call.outcome = { status: "ok", value: value && Number(Buffer.from(value)), version };
      this.lastVersion = version;
    }
    return call.outcome;
  }

  async #send(
    { coordinator }: Replicator,
    operation: Operation,
    level: "quorum" | undefined,
    request: ClientRequest,
  ): Promise<Entry | number | undefined> {
    const { key } = this;
    const options = { r: level, w: level, request };

    switch (operation.kind) {
      case "read":
        return coordinator.execute({ op: "get", key }, options);
      case "modify":
        return coordinator.execute({ op: "modify", key, change: changeFor(operation) }, options);
      default:
        return (await coordinator.execute(toWriteOperation(key, operation), options)).entry;
    }
  }
}

function toWriteOperation(key: string, operation: Write): RepeatableWrite {
  switch (operation.kind) {
    case "touch":
      return { op: "touch", key };
    case "increment":
      return { op: "increment", key, by: operation.by };
    case "write": {
      const { ifMatch, ifNoneMatch } = operation;
      const value = operation.value === undefined ? undefined : Buffer.from(`${operation.value}`);
      return { ...putOrDelete(key, value), ifMatch, ifNoneMatch };
    }
  }
}

function changeFor({ effect }: Operation & { kind: "modify" }): ChangeFunction<number | undefined> {
  return (current) => {
    const result = current && Number(Buffer.from(current.value));
    if (typeof effect === "string") {
      return { next: effect === "delete" ? null : undefined, result };
    }
    return { next: { value: Buffer.from(`${(result ?? 0) + effect.add}`) }, result };
  };
}

/** Returns undefined if the error leaves the outcome open. */
function outcomeOfError(error: unknown): Outcome | undefined {
  if (!(error instanceof DndError)) {
    throw error;
  }
  if (error.code === "precondition-failed" || error.code === "not-found") {
    return { status: "refused" };
  }
  return error.outcome === "not-applied" ? { status: "not-applied" } : undefined;
}
