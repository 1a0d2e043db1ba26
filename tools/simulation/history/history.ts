import { DndError } from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import { type ChangeFunction, type ClientRequest, type Replicator } from "@dnd/replication";
import { assertNoProgrammingError } from "../cluster/errors.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { assertFitForClients } from "../cluster/registers.ts";
import { invariant } from "../invariant_violation.ts";
import { putOrDelete } from "../scenarios/fixtures.ts";
import { requestWithin } from "../virtual_time.ts";
import { type Call, isLinearizable, type Operation, type Outcome } from "./linearizability.ts";

/** Sends quorum operations on one key, which starts out absent, and records their outcomes. */
export class History {
  readonly key: string;
  /** The version in the latest response that had one. */
  lastVersion = "";
  readonly #chooseUpdateLevel: () => "quorum" | undefined;
  readonly #calls: Call[] = [];
  #eventCount = 0;

  /** @param chooseUpdateLevel returns the `w` of each update */
  constructor(key: string, chooseUpdateLevel: () => "quorum" | undefined = () => "quorum") {
    this.#chooseUpdateLevel = chooseUpdateLevel;
    this.key = key;
  }

  /** How many calls have this status. Those in progress count as unknown. */
  count(status: Outcome["status"]): number {
    return this.#calls.filter(({ outcome }) => outcome.status === status).length;
  }

  /** Sends an operation through a node that is up. A request that fails is an outcome too. */
  async call(node: SimulatedNode, operation: Operation, timeoutMs?: number): Promise<Outcome> {
    const { replicator } = node;
    const request = timeoutMs === undefined ? undefined : requestWithin(timeoutMs);
    const outcome: Outcome = { status: operation.kind === "read" ? "not-applied" : "unknown" };
    const call: Call = { operation, outcome, start: this.#eventCount++, end: Infinity };
    this.#calls.push(call);

    const [result] = await Promise.allSettled([this.#send(replicator, operation, request)]);
    if (result.status === "rejected") {
      assertNoProgrammingError(result.reason);
    }
    if (!node.isUp || node.replicator !== replicator) {
      // The process has ended, so its response never reaches the client.
      return call.outcome;
    }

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

  async #send(
    replicator: Replicator,
    operation: Operation,
    request: ClientRequest | undefined,
  ): Promise<Entry | number | undefined> {
    const { key } = this;
    const isUnconditionalWrite =
      operation.kind === "write" && (operation.ifMatch ?? operation.ifNoneMatch) === undefined;
    const options = {
      w: isUnconditionalWrite ? "quorum" : this.#chooseUpdateLevel(),
      request,
    } as const;

    switch (operation.kind) {
      case "read":
        return replicator.coordinator.execute({ op: "get", key }, { r: "quorum", request });
      case "touch":
        return (await replicator.coordinator.execute({ op: "touch", key }, options)).entry;
      case "increment":
        return (
          await replicator.coordinator.execute({ op: "increment", key, by: operation.by }, options)
        ).entry;
      case "modify":
        return replicator.coordinator.execute(
          { op: "modify", key, change: changeFor(operation) },
          options,
        );
      case "write": {
        const { ifMatch, ifNoneMatch } = operation;
        const value = operation.value === undefined ? undefined : Buffer.from(`${operation.value}`);
        return (
          await replicator.coordinator.execute(
            { ...putOrDelete(key, value), ifMatch, ifNoneMatch },
            options,
          )
        ).entry;
      }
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
