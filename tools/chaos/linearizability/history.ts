// Records what clients observe, in the format that tools/chaos/porcupine reads.
import { type Invocation, type Result, sendOverHttp, type Target } from "./requests.ts";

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
  readonly #send: typeof sendOverHttp;

  constructor(send: typeof sendOverHttp = sendOverHttp) {
    this.#send = send;
  }

  /** Sends the invocations once, and records their results, including any failure. */
  async execute(invocations: readonly Invocation[], call: Call): Promise<Operation[]> {
    const callNs = nowNs();
    const results = await this.#send(invocations, call);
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
