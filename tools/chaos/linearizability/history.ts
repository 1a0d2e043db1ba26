// Records what clients observe, in the format that tools/chaos/porcupine reads.
import type { Application } from "./client_calls.ts";
import {
  type Invocation,
  type Result,
  sendOverHttp,
  sendTransaction,
  type Target,
} from "./requests.ts";

/** Who executes operations, and how: as a request to one node, or through `@dnd/client`. */
export type Call = { client: number; isTransaction?: boolean } & (
  Target | { application: Application }
);

/** A completed operation. */
export interface Operation extends Invocation, Result {
  client: number;
  /** The name of the node that got the request, or of the profile of `@dnd/client`. */
  node: string;
  callNs: number;
  returnNs: number;
  /** A positive number that the operations of one transaction share. */
  transaction?: number;
}

/** The operations of all clients, timed by one monotonic clock. */
export class History {
  readonly operations: Operation[] = [];
  readonly #send: typeof sendOverHttp;
  readonly #sendTransaction: typeof sendTransaction;
  #transactionCount = 0;

  constructor(
    send: typeof sendOverHttp = sendOverHttp,
    sendTogether: typeof sendTransaction = sendTransaction,
  ) {
    this.#sendTransaction = sendTogether;
    this.#send = send;
  }

  /** Executes the invocations, and records their results, including any failure. */
  async execute(invocations: readonly Invocation[], call: Call): Promise<Operation[]> {
    const callNs = nowNs();
    const results = await this.#dispatch(invocations, call);
    const context = {
      client: call.client,
      node: "application" in call ? call.application.profile.name : call.node.name,
      callNs,
      returnNs: nowNs(),
      ...(call.isTransaction === true && { transaction: ++this.#transactionCount }),
    };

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

  #dispatch(invocations: readonly Invocation[], call: Call): Promise<Result[]> {
    const { isTransaction = false } = call;
    if ("application" in call) {
      const { application } = call;
      return isTransaction
        ? application.sendTransaction(invocations)
        : application.send(invocations);
    }
    return isTransaction ? this.#sendTransaction(invocations, call) : this.#send(invocations, call);
  }
}

function nowNs(): number {
  return Math.round(performance.now() * 1e6);
}
