// Streaming backup and restore: `/export` and `/import` for entries, and `/snapshot` for files.
import {
  BINARY_TYPE,
  type ExportFailure,
  type ImportResult,
  PACED_TIMEOUT_MS,
  serializeExport,
} from "@dnd/api";
import { z } from "zod";
import type { Core } from "../../core/core.ts";
import { hasImportFailed } from "../../metrics/operation_metrics.ts";
import { isServerFailure } from "../../metrics/traffic_history.ts";
import { callerOf } from "../../services/audit.ts";
import { exportLines, exportLineSchema, importLines } from "../../services/backup/backup.ts";
import { streamSnapshot } from "../../services/backup/snapshot.ts";
import { toDndError } from "../../services/errors.ts";
import type { ApiContext } from "../api_context.ts";
import { defineRoute, jsonResponse, type Route } from "../route.ts";
import {
  booleanParam,
  consistencyLevel,
  errorCodeSchema,
  nameSchemas,
  outcomeSchema,
  prefixParam,
  writeConsistencyParam,
} from "../schemas.ts";
import { NDJSON, withHeartbeats } from "./ndjson.ts";

/** A client gives up on an export that is silent for `PACED_TIMEOUT_MS`. */
const HEARTBEAT_INTERVAL_MS = PACED_TIMEOUT_MS / 3;

const importResultSchema = z.toZod<ImportResult>()(
  z.strictObject({
    imported: z.int().describe("Number of entries stored"),
    skipped: z.int().optional().describe("Number of entries that had expired, if any"),
    failed: z.array(
      z.strictObject({
        line: z.int().describe("Line number, starting at 1"),
        code: errorCodeSchema.describe("Error code"),
        detail: z.string().describe("Error message"),
        outcome: outcomeSchema.optional(),
      }),
    ),
    omittedFailures: z
      .int()
      .optional()
      .describe("Number of failed lines beyond the first 1,000, which `failed` lists"),
  }),
);

nameSchemas({ ImportResult: importResultSchema });

export function exportRoute(core: Core): Route {
  return defineRoute({
    operationId: "exportEntries",
    method: "get",
    path: "/export",
    summary: "Export entries",
    description:
      "Streams a header line, one line per entry in key order, and a trailer line with the " +
      "number of entries and the CRC-32 of their lines. An export is not a snapshot: it may " +
      "include concurrent writes. Except at `r=one`, it has each transaction whole: before the " +
      "trailer, it repeats the keys that transactions have written meanwhile. The last line of a " +
      "key counts, and one with `deleted` says that the key is absent. An export that fails midway has no trailer: the node sends a " +
      "line with the error, and aborts the response.",
    op: "export",
    role: "read",
    scope: { keysOf: ({ prefix }) => prefix },
    query: z.strictObject({
      prefix: prefixParam,
      r: consistencyLevel
        .optional()
        .describe(
          "Read consistency level. With quorum, the export reflects every quorum write and delete " +
            "that was acknowledged before it began, or it fails. Default: quorum",
        ),
    }),
    responses: {
      200: {
        description: "One JSON object per line",
        contentType: NDJSON,
        schema: exportLineSchema,
      },
    },
    async *handle(ctx, { query, request }) {
      ctx.type = ctx.accepts(NDJSON, BINARY_TYPE) || NDJSON;
      try {
        const lines = exportLines(core, { ...query, client: request.client });
        // Reading the journal of a busy cluster can take minutes, and yields no lines. Fill such
        // pauses with spaces, which JSON and the checksum ignore before a line.
        yield* withHeartbeats(serializeExport(lines), " ", HEARTBEAT_INTERVAL_MS);
      } catch (error) {
        if (ctx.headerSent) {
          const { code, message } = toDndError(error);
          const failure: ExportFailure = { dnd: "error", code, detail: message };
          yield `${JSON.stringify(failure)}\n`;
        }
        throw error;
      }
    },
  });
}

export function importRoute({ core, access, metrics }: ApiContext): Route {
  // An import can run for hours, so its entries count as traffic when they are written.
  function onBatch(results: readonly { status: number }[]): void {
    const failures = results.filter(({ status }) => isServerFailure(status));
    metrics.traffic.record({ requests: results.length, errors: failures.length });
  }

  return defineRoute({
    operationId: "importEntries",
    method: "post",
    path: "/import",
    summary: "Import entries",
    description:
      "Stores each entry of an export as a new write, in order for each key. A line with " +
      "`deleted` deletes its key. Invalid lines are skipped and listed in " +
      "`failed`. A damaged export results in 400, but earlier lines may already be stored.",
    op: "import",
    role: "write",
    scope: "operations",
    query: z.strictObject({
      w: writeConsistencyParam.describe(
        "Write consistency level: how many replicas must persist each entry. Default: quorum",
      ),
    }),
    rawBody: {
      description:
        "The output of `GET /export`, or the items of a list with values, one per line. It may " +
        "have any size and any `Content-Type`",
      required: false,
      contentType: BINARY_TYPE,
    },
    responses: { 200: jsonResponse("Import result", importResultSchema) },
    async handle(ctx, { lines, query }) {
      const authorize = access.authorizeOperations(ctx, "write");
      const { signal } = ctx.state.revocation;
      const result = await importLines(core, lines(), { w: query.w, authorize, onBatch, signal });
      ctx.state.hasFailed = hasImportFailed(result);
      ctx.body = result;
    },
  });
}

export function snapshotRoute({ core, calls }: ApiContext): Route {
  return defineRoute({
    operationId: "saveSnapshot",
    method: "get",
    path: "/snapshot",
    summary: "Save a snapshot",
    description:
      "Streams the files of this node's store as a tar, for `dnd snapshot restore`. A snapshot " +
      "that fails midway ends with the entry `error.json`, and the node aborts the response.",
    op: "export",
    role: "admin",
    scope: "cluster",
    query: z.strictObject({
      r: consistencyLevel
        .optional()
        .describe(
          "Read consistency level. With quorum, the node first fetches every quorum write and " +
            "delete that it has missed, and responds only then. Default: quorum",
        ),
      partial: booleanParam
        .optional()
        .describe("Whether to accept a node that has only some of the partitions. Default: false"),
    }),
    responses: { 200: { description: "An uncompressed tar", contentType: BINARY_TYPE } },
    handle(ctx, { query }) {
      ctx.type = BINARY_TYPE;
      const disconnected = new AbortController();
      ctx.res.on("close", () => disconnected.abort());
      const signal = AbortSignal.any([calls.closing, disconnected.signal]);
      return streamSnapshot(core, { ...query, signal, caller: callerOf(ctx.req.socket) });
    },
  });
}
