// Records what clients observe, in the format that tools/chaos/porcupine reads.
import { type Invocation, type Result, sendAlone, sendBatch, type Target } from "./requests.ts";

/** Who sends a request, and how. */
export interface Call extends Target {
  client: number;
}

/** A completed operation. */
export interface Operation extends Invocation, Result {
  client: number;
  node: string;
  callNs: number;
  returnNs: number;
}

/** The operations of all clients, timed by one monotonic clock. */
export class History {
  readonly operations: Operation[] = [];

  /**
   * Sends exactly one request, which is a batch if there are several invocations or a touch, which
   * has no route of its own. Records their results, including any failure.
   */
  async execute(invocations: readonly Invocation[], call: Call): Promise<Operation[]> {
    const [first, ...others] = invocations;
    const isAlone = first !== undefined && others.length === 0 && first.type !== "touch";

    const callNs = nowNs();
    const results = isAlone ? [await sendAlone(first, call)] : await sendBatch(invocations, call);
    const context = { client: call.client, node: call.node.name, callNs, returnNs: nowNs() };

    const operations = invocations.map((invocation, index) => {
      const { operand, type } = invocation;
      const result = results[index] as Result;
      const isAdded = type === "increment" || type === "patch";
      const isStored = result.outcome === "ok" && !isAdded && operand !== undefined;
      return { ...invocation, ...result, ...(isStored && { value: operand }), ...context };
    });
    this.operations.push(...operations);
    return operations;
  }

  toNdjson(): string {
    return this.operations.map((operation) => `${JSON.stringify(operation)}\n`).join("");
  }
}

function nowNs(): number {
  return Math.round(performance.now() * 1e6);
}
