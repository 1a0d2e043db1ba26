// `/cluster`: inspecting and changing the membership.
import { type ClusterInfo, type History, type InitResult, invalidArgument } from "@dnd/api";
import { z } from "zod";
import { clusterRole, ROLES } from "../../../access/grants.ts";
import { hostPortSchema } from "../../../options_schema.ts";
import {
  describeCluster,
  forgetMember,
  initCluster,
  joinCluster,
  recordLeaveRequest,
} from "../../../services/admin/cluster.ts";
import { describeHistory } from "../../../services/admin/history.ts";
import { callerOf } from "../../../services/audit.ts";
import { withDeadline } from "../../../services/execute.ts";
import type { ApiContext } from "../../api_context.ts";
import {
  CHANGES_CLUSTER,
  defineRoute,
  jsonResponse,
  READS_CLUSTER,
  type Route,
} from "../../route.ts";
import {
  integerParam,
  issueSchema,
  memberIdSchema,
  nameSchemas,
  okSchema,
  timeoutParam,
} from "../../schemas.ts";

/** Far more than any cluster has. */
const MAX_EXPECTED_NODES = 1_000_000;

const memberSchema = z.strictObject({
  id: memberIdSchema,
  name: z.string(),
  address: z.string().describe("Gossip address, as host:port"),
  httpAddress: z.string().nullable().describe("Address of the member's HTTP API, if it has one"),
  webAddress: z.string().nullable().describe("Address of its port for browsers, if it has one"),
  group: z.string().nullable().describe("Replica group, if configured"),
  state: z.enum(["alive", "suspect", "stopped", "dead"]).describe("State in the failure detector"),
  stateSince: z
    .string()
    .nullable()
    .describe("When this node saw the member enter its state (RFC 3339); null if it did not"),
  replaceAt: z
    .string()
    .nullable()
    .describe("When this node will replace the member, if that is safe (RFC 3339); null if never"),
  self: z.boolean().describe("Whether the member is this node"),
  leaving: z.boolean().describe("Whether the member is handing off its partitions to leave"),
  stalled: z.boolean().describe("Whether the member's event loop was blocked in the last 10 s"),
  keyMismatch: z
    .boolean()
    .describe(
      "Whether the member is running with another key or encryption setting, despite `state`",
    ),
  clockOffsetMs: z
    .number()
    .nullable()
    .describe("How far the member's clock is ahead of this node's; null if unknown"),
  rttMs: z.number().nullable().describe("Round-trip time from this node; null if unknown"),
});

const clusterInfoSchema = z.toZod<ClusterInfo>()(
  z.strictObject({
    cluster: z.string().describe("Name of the cluster"),
    clusterId: z
      .string()
      .nullable()
      .describe("Id of the cluster; null while this node is waiting for one"),
    node: z.string().describe("Id of this node"),
    name: z.string().describe("Name of this node"),
    version: z.string().describe("Version of dnd that this node runs"),
    digest: z
      .string()
      .describe(
        "Digest of this node's data; equal on nodes with the same data, empty while rebuilt",
      ),
    keys: z.int().describe("Number of keys on this node, excluding tombstones"),
    ready: z.boolean().describe("Whether this node is ready; see `GET /health/ready`"),
    issues: z.array(issueSchema).describe("Problems that this node reports"),
    consistency: z
      .enum(["one", "prefer-quorum", "quorum"])
      .describe("Level of the requests to this node that name none"),
    role: z.enum(ROLES).describe("Role of the client that made this request"),
    members: z.array(memberSchema),
    replacedMembers: z
      .array(z.strictObject({ id: memberIdSchema, name: z.string() }))
      .describe("Members that were removed automatically, and still hold the purge horizon"),
  }),
);

const trafficSampleSchema = z.strictObject({
  time: z.string().describe("End of the interval (RFC 3339)"),
  requests: z
    .int()
    .describe("HTTP requests for keys, operations of batches and imports, and Redis commands"),
  errors: z.int().describe("Those that failed with status 429 or 5xx, or its Redis equivalent"),
  p50Ms: z.number().nullable().describe("Median latency; null if none was measured"),
  p99Ms: z.number().nullable().describe("99th percentile of the latency; null likewise"),
});

const eventSchema = z.strictObject({
  time: z.string().describe("When this node noticed the change (RFC 3339)"),
  level: z.enum(["info", "warn"]),
  message: z.string().describe("A human-readable description"),
});

const historySchema = z.toZod<History>()(
  z.strictObject({
    time: z.string().describe("Current time on this node (RFC 3339)"),
    intervalMs: z.int().describe("Length of each interval in `traffic`"),
    traffic: z.array(trafficSampleSchema).describe("The last ten minutes, oldest first"),
    events: z.array(eventSchema).describe("The last 100 events, oldest first"),
  }),
);

const initQuery = z.strictObject({
  expect: integerParam(1, MAX_EXPECTED_NODES)
    .optional()
    .describe("How many nodes must have answered, including this one. Default: 1"),
  timeout: timeoutParam,
});

const initResultSchema = z.toZod<InitResult>()(
  z.strictObject({
    founded: z.boolean().describe("False if this node or a seed already had a cluster"),
    clusterId: z.string().describe("Id of the new or existing cluster"),
  }),
);

const joinSchema = z.strictObject({
  peers: z.array(hostPortSchema).min(1).describe("Gossip addresses of seed nodes, as host:port"),
});

const forgetSchema = z.strictObject({
  node: z.string().describe("Id of the member to remove"),
  force: z
    .boolean()
    .optional()
    .describe("Remove the member even if that may lose data. Default: false"),
});

const removalSchema = okSchema.extend({
  warning: z
    .string()
    .optional()
    .describe("Present if the remaining members lack partitions, or tolerate no failure"),
});

nameSchemas({
  ClusterEvent: eventSchema,
  ClusterInfo: clusterInfoSchema,
  History: historySchema,
  InitResult: initResultSchema,
  Member: memberSchema,
  Removal: removalSchema,
  TrafficSample: trafficSampleSchema,
});

export function clusterRoutes({ core, metrics, leave }: ApiContext): Route[] {
  return [
    defineRoute({
      operationId: "getCluster",
      method: "get",
      path: "/cluster",
      summary: "Get the cluster status",
      description: "Describes the node that handles the request, and its view of the membership.",
      ...READS_CLUSTER,
      responses: { 200: jsonResponse("Cluster status", clusterInfoSchema) },
      async handle(ctx) {
        ctx.body = await withDeadline(() => describeCluster(core, clusterRole(ctx.state.grants)));
      },
    }),

    defineRoute({
      operationId: "getHistory",
      method: "get",
      path: "/cluster/history",
      summary: "Get recent traffic and cluster events",
      description:
        "Reports the requests that this node has answered, and the changes in the cluster that " +
        "it has noticed. The history is kept in memory, and begins when the node starts.",
      ...READS_CLUSTER,
      responses: { 200: jsonResponse("Recent history", historySchema) },
      handle(ctx) {
        ctx.body = describeHistory(core, metrics.traffic);
      },
    }),

    defineRoute({
      operationId: "initCluster",
      method: "post",
      path: "/cluster/init",
      summary: "Found a cluster",
      description:
        "Founds a cluster once every address of this node's seeds has answered, and responds " +
        "when the nodes are in sync. If this node or a seed already has a cluster, it changes " +
        "nothing. A 504 `timeout` names the nodes that have not answered, or are not in sync.",
      ...CHANGES_CLUSTER,
      query: initQuery,
      body: z.strictObject({}).optional(),
      responses: { 200: jsonResponse("The cluster exists", initResultSchema) },
      async handle(ctx, { query: { expect }, request }) {
        // An operator who has interrupted the request does not expect a cluster to appear later.
        const { revocation } = ctx.state;
        ctx.res.on("close", () => revocation.abort(invalidArgument("The client has disconnected")));
        ctx.body = await initCluster(core, {
          expect,
          timeoutMs: request.remainingMs,
          signal: revocation.signal,
        });
      },
    }),

    defineRoute({
      operationId: "joinCluster",
      method: "post",
      path: "/cluster/join",
      summary: "Join a cluster",
      description:
        "Makes this node contact additional seed nodes. The request fails with 409 " +
        "`foreign-cluster` if this node and a seed are already in different clusters. A seed that " +
        "does not respond is retried; check `GET /cluster` to see whether it has been reached.",
      ...CHANGES_CLUSTER,
      body: joinSchema,
      responses: { 200: jsonResponse("The seeds were added", okSchema) },
      async handle(ctx, { body }) {
        await joinCluster(core, body.peers);
        ctx.body = { ok: true };
      },
    }),

    defineRoute({
      operationId: "forgetMember",
      method: "post",
      path: "/cluster/forget",
      summary: "Remove a dead or stopped member",
      description:
        "Removes the member and reassigns its partitions. Unless `force` is set, the request " +
        "fails with 409 `last-replica` if the member may be the last replica of a partition. " +
        "The cluster stops keeping tombstones for the member, which may also be one of the " +
        "`replacedMembers` in `GET /cluster`.",
      ...CHANGES_CLUSTER,
      body: forgetSchema,
      responses: { 200: jsonResponse("The member was removed", removalSchema) },
      async handle(ctx, { body }) {
        const options = { force: body.force, caller: callerOf(ctx.socket) };
        ctx.body = { ok: true, ...(await forgetMember(core, body.node, options)) };
      },
    }),

    defineRoute({
      operationId: "leaveCluster",
      method: "post",
      path: "/cluster/leave",
      summary: "Decommission this node",
      description:
        "The node hands off its partitions, leaves the cluster and shuts down. It responds when " +
        "the handoff is complete.",
      ...CHANGES_CLUSTER,
      body: z.strictObject({}).optional(),
      responses: { 200: jsonResponse("The node has left the cluster", removalSchema) },
      async handle(ctx) {
        recordLeaveRequest(core, callerOf(ctx.socket));
        ctx.body = { ok: true, ...(await leave()) };
      },
    }),
  ];
}
