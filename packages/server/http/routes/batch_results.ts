// The response to `POST /batch` and `POST /transaction`: a result for each operation.
import { type DndErrorCode, type WireResult, writeEtag } from "@dnd/api";
import { nextIteration } from "@dnd/async";
import { LARGE_REQUEST_BYTES } from "@dnd/replication";
import { z } from "zod";
import type { OperationResult } from "../../services/batch_response.ts";
import { stringifyWithValue } from "../../services/embedded_json.ts";
import { toItem, toWireItem, toWireValue } from "../../services/item.ts";
import { toProblem } from "../problem.ts";
import type { RequestContext } from "../request_context.ts";
import { jsonResponse } from "../route.ts";
import {
  ackedSchema,
  contendedSchema,
  degradedSchema,
  errorCodeSchema,
  itemSchema,
  nameSchemas,
  outcomeSchema,
  requiredSchema,
} from "../schemas.ts";

/** A response with more is streamed, because building it whole takes two further copies. */
const MAX_BUFFERED_VALUE_BYTES = 4 * 1024 * 1024;

/** What decides the form of an operation's result. */
interface Requested {
  op: string;
  raw?: boolean | undefined;
}

const resultSchema = z.toZod<WireResult>()(
  z.strictObject({
    status: z.int().describe("The HTTP status that the operation would have as a single request"),
    ...itemSchema.partial().shape,
    existed: z.boolean().optional().describe("Whether the key had a value before the write"),
    acked: ackedSchema.optional(),
    required: requiredSchema.optional(),
    replicas: z.int().optional().describe("Number of replicas of the key"),
    code: errorCodeSchema.optional().describe("Error code, if the operation failed"),
    detail: z.string().optional().describe("Error message, if the operation failed"),
    outcome: outcomeSchema.optional(),
    retryAfterMs: z.number().optional().describe("Like Retry-After, but in milliseconds"),
    degraded: degradedSchema,
    contended: contendedSchema,
  }),
);

nameSchemas({ OperationResult: resultSchema });

export const RESULTS_RESPONSE = jsonResponse(
  "One result per operation, in request order",
  z.strictObject({ results: z.array(resultSchema) }),
);

/**
 * Sets the body of the response, or returns its chunks.
 *
 * @param mayStream whether the values, which have this many bytes, are charged to the byte budget.
 *   A body is always charged.
 */
export function respondWithResults(
  ctx: RequestContext,
  { results, operations }: { results: OperationResult[]; operations: Requested[] },
  mayStream: (bytes: number) => boolean = () => true,
): AsyncGenerator<Buffer, void> | undefined {
  ctx.res.setHeader("Content-Type", "application/json; charset=utf-8");
  const chunks = serializeResults(results, operations);
  const bytes = returnedBytes(results);
  if (bytes > MAX_BUFFERED_VALUE_BYTES && mayStream(bytes)) {
    return inTurns(chunks);
  }
  ctx.body = Buffer.from([...chunks].join(""));
  return undefined;
}

/** Serializes one result at a time, because a parsed JSON value can take twenty times its size. */
function* serializeResults(
  results: OperationResult[],
  operations: Requested[],
): Generator<string, void> {
  yield '{"results":[';
  for (const [index, result] of results.entries()) {
    const json = stringifyWithValue(toWireResult(result, operations[index]));
    yield index === 0 ? json : `,${json}`;
  }
  yield "]}";
}

function returnedBytes(results: OperationResult[]): number {
  return results.reduce(
    (sum, { entry, write }) => sum + ((entry ?? write?.entry)?.value?.length ?? 0),
    0,
  );
}

/** Lets other requests run after each large chunk, even if the client takes it at once. */
async function* inTurns(chunks: Iterable<string>): AsyncGenerator<Buffer, void> {
  for (const chunk of chunks) {
    yield Buffer.from(chunk);
    if (chunk.length > LARGE_REQUEST_BYTES) {
      await nextIteration();
    }
  }
}

function toWireResult(result: OperationResult, operation?: Requested): WireResult {
  const wireResult = describeResult(result, operation);
  if (result.isDegraded === true) {
    wireResult.degraded = true;
  }
  if (result.isContended === true) {
    wireResult.contended = true;
  }
  return wireResult;
}

function describeResult(result: OperationResult, operation?: Requested): WireResult {
  const { status, entry, write, error } = result;

  if (entry?.value !== undefined) {
    const item = toItem(entry);
    if (operation?.op === "get" && operation.raw === true) {
      const value = entry.value.toBase64();
      return { status, ...toWireItem(item), encoding: "base64", value };
    }
    return { status, ...toWireItem(item, entry.value) };
  }

  if (write !== undefined) {
    const { existed, acked, required, replicas } = write;
    const { version, value, expiresAt } = write.entry;
    const expires = expiresAt === undefined ? undefined : new Date(expiresAt).toISOString();
    const newValue = value && toWireValue(value, "application/json");
    const etag = writeEtag(version);
    return { status, etag, existed, acked, required, replicas, expires, ...newValue };
  }

  if (error === undefined) {
    return { status };
  }
  const { code, detail, outcome, acked, required } = toProblem(error, { isWrite: true });
  return {
    status,
    code: code as DndErrorCode,
    detail,
    outcome,
    acked,
    required,
    retryAfterMs: error.retryAfterMs,
  };
}
