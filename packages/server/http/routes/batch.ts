// `POST /batch`: many independent operations in one request.
import { isReadOnly, kindOf, MAX_VALUE_BYTES_HEADER, PACED_PRIORITY } from "@dnd/api";
import { LARGE_REQUEST_BYTES, REJECTIONS } from "@dnd/replication";
import { z } from "zod";
import { isServerFailure } from "../../metrics/traffic_history.ts";
import { callerOf } from "../../services/audit.ts";
import { runBatch } from "../../services/batch.ts";
import { runDeleteBatch } from "../../services/bulk_batch.ts";
import { requireCluster } from "../../services/execute.ts";
import type { ApiContext } from "../api_context.ts";
import { defineRoute, type Route } from "../route.ts";
import {
  attemptParam,
  readConsistencyParam,
  timeoutParam,
  writeConsistencyParam,
} from "../schemas.ts";
import {
  batchSchema,
  MAX_BODY_BYTES,
  operationDecoder,
  operationsOf,
  waitingBytesOf,
  type WireOperation,
} from "./batch_body.ts";
import { respondWithResults, RESULTS_RESPONSE } from "./batch_results.ts";

export function batchRoute({ core, access, limits: resources }: ApiContext): Route {
  return defineRoute({
    operationId: "runBatch",
    method: "post",
    path: "/batch",
    summary: "Run a batch of operations",
    description:
      "Runs up to 1,000 operations. A batch is not atomic: each operation succeeds or fails on " +
      "its own. Operations on the same key run in order, and all others run concurrently. " +
      "`touch` replaces a key's TTL and keeps its value. `increment` and `patch` return the new " +
      "`value`, but a patched document is left out if the response would exceed 16 MiB or the " +
      "node is short of memory. A batch " +
      "with any operation other than `get` also needs the `write` role. " +
      "If an operation fails with status 429 or 5xx, or as `outdated` or `superseded`, the later " +
      "ones on its key that have not started fail as `not-applied`, so that a retry keeps their order. Operations that have " +
      "not started when the client disconnects are skipped. With the header `Priority: u=7`, " +
      "a batch of unconditional deletes instead yields to other requests, like a prefix delete. " +
      "With the header `Dnd-Max-Value-Bytes`, a `get` of a larger value fails with `body-too-large`.",
    op: "batch",
    role: "read",
    scope: "operations",
    maxBodyBytes: MAX_BODY_BYTES,
    query: z.strictObject({
      w: writeConsistencyParam,
      r: readConsistencyParam,
      timeout: timeoutParam,
      attempt: attemptParam,
    }),
    body: batchSchema,
    responses: { 200: RESULTS_RESPONSE },
    async handle(ctx, { query: { r, w }, body, bytes, tryReserve, ...input }) {
      const ops = operationsOf(body);
      const authorize = access.authorizeOperations(ctx, ops.every(isReadOnly) ? "read" : "write");

      const decode = operationDecoder(core, ops, bytes);
      const parse = (operation: WireOperation, index: number) => {
        authorize(operation);
        return decode(operation, index);
      };
      const limits = {
        admission: resources.admission,
        isAdmitted: bytes.length <= LARGE_REQUEST_BYTES,
        tryReserve,
        maxResultBytes: Number(ctx.get(MAX_VALUE_BYTES_HEADER)) || Infinity,
        onFailure: (error: unknown) => resources.countIfRejection(error),
      };
      const request = input.request.part({
        signal: ctx.state.revocation.signal,
        continuesWait: true,
      });
      ctx.state.batch = { requests: ops.length };

      if (!tryReserve(waitingBytesOf(ops))) {
        throw REJECTIONS.memory;
      }
      await requireCluster(core, request);

      const { remainingMs: timeoutMs, signal, client, receivedAt } = request;
      const results =
        ctx.get("Priority") === PACED_PRIORITY && ops.every(isUnconditionalDelete)
          ? await runDeleteBatch(core, ops, {
              w,
              timeoutMs,
              signal,
              client: client && { ...client, hasGivenUp: () => request.isAbandoned },
              receivedAt,
              limits,
              check: authorize,
              caller: callerOf(ctx.socket),
            })
          : await runBatch(core, ops, parse, { r, w, request, limits });

      // The status of a batch says nothing about its operations, so each is counted by itself.
      const errors = results.filter(({ status }) => isServerFailure(status)).length;
      ctx.state.batch = { requests: results.length, errors };
      for (const { error } of results) {
        // This only tells the client to fetch a large value with a request of its own.
        const isRedirection = error?.code === "body-too-large" && limits.maxResultBytes < Infinity;
        if (error !== undefined && !isRedirection) {
          core.failures.recordIfRefusal(error);
        }
      }
      return respondWithResults(ctx, { results, operations: ops });
    },
  });
}

function isUnconditionalDelete(
  operation: WireOperation,
): operation is WireOperation & { op: "delete" } {
  return (
    operation.op === "delete" && kindOf(operation) === "write" && operation.timestamp === undefined
  );
}
