// Records what clients observe. Requests bypass @dnd/client, whose retries would merge several
// attempts into one operation and so hide a write that is wrongly reported as not applied.
import { type IncomingMessage, request as httpRequest } from "node:http";
import { text } from "node:stream/consumers";

/** A quorum operation to execute. Every put must have a unique value. */
export interface Invocation {
  client: number;
  type: "get" | "put" | "delete";
  key: string;
  value?: string;
  /** Pads the value with spaces to this size. The padding is not recorded. */
  sizeBytes?: number;
  /** The coordinator's timeout. The client waits twice as long, to receive its `outcome`. */
  timeoutMs: number;
}

interface Result {
  outcome: "ok" | "not-applied" | "partial" | "unknown";
  /** What a get returned; undefined if the key was absent. */
  value?: string;
  /** The version and the error help with diagnosis. The checker ignores both. */
  version?: string;
  error?: string;
}

/** A completed operation, in the format that tools/chaos/porcupine reads. */
export interface Operation extends Invocation, Result {
  node: string;
  callNs: number;
  returnNs: number;
}

/** The operations of all clients, timed by one monotonic clock. */
export class History {
  readonly operations: Operation[] = [];

  /** Sends exactly one request and records its result, including any failure. */
  async execute(node: { name: string; url: string }, invocation: Invocation): Promise<Operation> {
    const callNs = nowNs();
    const result = await send(node.url, invocation).catch(transportFailure);
    const operation = { ...invocation, ...result, node: node.name, callNs, returnNs: nowNs() };

    this.operations.push(operation);
    return operation;
  }

  toNdjson(): string {
    return this.operations.map((operation) => `${JSON.stringify(operation)}\n`).join("");
  }
}

async function send(baseUrl: string, invocation: Invocation): Promise<Result> {
  const { type, key, value, sizeBytes = 0, timeoutMs } = invocation;
  const consistency = type === "get" ? "r=quorum" : "w=quorum";
  const url = `${baseUrl}/kv/${key}?${consistency}&timeout=${timeoutMs}ms`;
  const options = {
    method: type.toUpperCase(),
    headers: { "content-type": "text/plain" },
    signal: AbortSignal.timeout(2 * timeoutMs),
  };

  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    httpRequest(url, options, resolve).on("error", reject).end(value?.padEnd(sizeBytes));
  });
  const body = (await text(response)).trimEnd();

  if (response.statusCode === 200 || response.statusCode === 204) {
    return { outcome: "ok", value: type === "get" ? body : value, version: response.headers.etag };
  }

  const problem = JSON.parse(body) as { code: string; outcome?: Result["outcome"] };
  if (type === "get" && problem.code === "not-found") {
    return { outcome: "ok" };
  }

  return { outcome: problem.outcome ?? "unknown", error: problem.code };
}

/** Without a response, only a refused connection proves that the request was never executed. */
function transportFailure(error: unknown): Result {
  const { code, message } = error as NodeJS.ErrnoException;
  return { outcome: code === "ECONNREFUSED" ? "not-applied" : "unknown", error: code ?? message };
}

function nowNs(): number {
  return Math.round(performance.now() * 1e6);
}
