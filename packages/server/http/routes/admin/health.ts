// Liveness and readiness probes, and Prometheus metrics.
import type { Readiness } from "@dnd/api";
import { z } from "zod";
import { withDeadline } from "../../../services/execute.ts";
import type { ApiContext } from "../../api_context.ts";
import { defineRoute, jsonResponse, READS_CLUSTER, type Route } from "../../route.ts";
import { booleanParam, issueSchema, nameSchemas } from "../../schemas.ts";

const PROMETHEUS_CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

const readinessSchema = z.toZod<Readiness>()(
  z.strictObject({
    ready: z.boolean(),
    alone: z.boolean().optional().describe("True if the node is ready and has no live peers"),
    issues: z.array(issueSchema).optional().describe("Problems, which a ready node can also have"),
  }),
);

const readinessQuery = z.strictObject({
  quorum: booleanParam
    .default(false)
    .describe(
      "Also fail while this node is cut off, according to its latest heartbeats: it reaches no " +
        "quorum for over 80% of the partitions, or for over 40% if it reaches fewer than half " +
        "of the members. Default: false",
    ),
});

nameSchemas({ Readiness: readinessSchema });

export function healthRoutes({ core, metrics }: ApiContext): Route[] {
  return [
    defineRoute({
      operationId: "checkLiveness",
      method: "get",
      path: "/health",
      summary: "Check liveness",
      description: "Succeeds once the node has started, even if it is not ready.",
      role: "public",
      responses: { 200: { description: "The node is running", contentType: "text/plain" } },
      handle(ctx) {
        ctx.body = "OK";
      },
    }),

    defineRoute({
      operationId: "checkReadiness",
      method: "get",
      path: "/health/ready",
      summary: "Check readiness",
      description:
        "Succeeds once the node has copied the partitions assigned to it, unless its disk " +
        "is full or stalled, or its key differs from the cluster's. With `--consistency one` or " +
        "two replicas, it also waits for the writes that it has missed. The failure of other members " +
        "makes it unready only with `quorum=true`; `GET /ring` reports the health of the " +
        "cluster. Use it for load balancer checks and rolling restarts.",
      role: "public",
      query: readinessQuery,
      responses: {
        200: jsonResponse("The node is ready", readinessSchema),
        503: jsonResponse("The node is not ready", readinessSchema),
      },
      async handle(ctx, { query }) {
        const readiness = await withDeadline(() => core.readiness(query));
        ctx.status = readiness.ready ? 200 : 503;
        ctx.body = readiness;
      },
    }),

    defineRoute({
      operationId: "getMetrics",
      method: "get",
      path: "/metrics",
      summary: "Get Prometheus metrics",
      ...READS_CLUSTER,
      responses: {
        200: { description: "Metrics in the Prometheus text format", contentType: "text/plain" },
      },
      async handle(ctx) {
        ctx.type = PROMETHEUS_CONTENT_TYPE;
        ctx.body = await metrics.text();
      },
    }),
  ];
}
