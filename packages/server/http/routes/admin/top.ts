import type { Top } from "@dnd/api";
import { z } from "zod";
import type { Core } from "../../../core/core.ts";
import { describeTop } from "../../../services/admin/top.ts";
import { defineRoute, jsonResponse, READS_CLUSTER, type Route } from "../../route.ts";
import { cacheStatusSchema, nameSchemas } from "../../schemas.ts";

const busyKeySchema = z.strictObject({
  key: z.string(),
  count: z.int().describe("Estimated number of operations in the last minute"),
});

const slowOperationSchema = z.strictObject({
  time: z.string().describe("When the operation ended (RFC 3339)"),
  node: z.string().describe("Name of the member that received it"),
  api: z.string().describe("http, redis or embedded"),
  command: z.string().describe("Its name. A batch is listed by the operation that delayed it"),
  key: z.string().nullable().describe("Its contended, locked or first key, if any"),
  sizeBytes: z.int().describe("Size of its values"),
  client: z.string().describe("Address of the client"),
  durationMs: z.number().describe("Time from its arrival to its result"),
  queuedMs: z.number().describe("The part of that time in which it waited for other operations"),
});

const topSchema = z.toZod<Top>()(
  z.strictObject({
    reads: z.array(busyKeySchema).describe("The 20 most read keys, busiest first"),
    writes: z.array(busyKeySchema).describe("The 20 most written keys, busiest first"),
    slowOperations: z
      .array(slowOperationSchema)
      .describe("Up to 128, newest first: the latest, and the 10 slowest of the last hour"),
    caches: z.array(cacheStatusSchema.extend({ node: z.string() })),
    unreachable: z.array(z.string()).describe("Names of the members that are left out"),
  }),
);

nameSchemas({ BusyKey: busyKeySchema, SlowOperation: slowOperationSchema, Top: topSchema });

export function topRoute(core: Core): Route {
  return defineRoute({
    operationId: "getTop",
    method: "get",
    path: "/top",
    summary: "Get the busiest keys and the latest slow operations",
    description:
      "Merges what the members have recorded of their clients. An operation is slow if it " +
      "exceeds the `--slow-threshold` of its member. The response has keys, but no values.",
    ...READS_CLUSTER,
    role: "admin",
    responses: { 200: jsonResponse("Recent activity", topSchema) },
    async handle(ctx) {
      ctx.body = await describeTop(core);
    },
  });
}
