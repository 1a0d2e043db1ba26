// `/ring`, `/partitions` and `/explain`: where partitions and individual keys are placed.
import { type KeyDiagnostics, MAX_KEY_BYTES, type Ring, type WirePartitions } from "@dnd/api";
import { z } from "zod";
import { replicationFactorSchema } from "../../../options_schema.ts";
import { explainKey } from "../../../services/admin/explain.ts";
import { describeRing, ringUpdateSchema, updateRing } from "../../../services/admin/ring.ts";
import { callerOf } from "../../../services/audit.ts";
import { withDeadline } from "../../../services/execute.ts";
import type { ApiContext } from "../../api_context.ts";
import {
  CHANGES_CLUSTER,
  defineRoute,
  jsonResponse,
  keyFromPath,
  READS_CLUSTER,
  type Route,
} from "../../route.ts";
import {
  cacheStatusSchema,
  issueSchema,
  memberIdSchema,
  nameSchemas,
  okSchema,
} from "../../schemas.ts";

const credentialStatusSchema = z.strictObject({
  clusterKeys: z
    .array(z.strictObject({ fingerprint: z.string(), primary: z.boolean() }))
    .describe("Keys that the member accepts. It encrypts with the primary key"),
  certificateExpires: z.string().nullable().describe("Expiry of its TLS certificate (RFC 3339)"),
  lastReloadFailed: z.boolean().describe("Whether its last reload of these files failed"),
});

const taskProgressSchema = z.strictObject({
  kind: z.string().describe("Such as `copy` or `handoff`. It determines the unit"),
  done: z.int().describe("Never decreases while the task runs"),
  total: z.int().describe("May be an estimate. Equal to `done` if the rest is unknown"),
  etaMs: z.int().optional().describe("Remaining time; absent if unknown, or after a long wait"),
});

const ringMemberSchema = z.strictObject({
  id: memberIdSchema,
  name: z.string(),
  zone: z.string().nullable().describe("Failure domain, if configured"),
  group: z.string().nullable().describe("Replica group, if configured"),
  weight: z.number().describe("Relative share of the partitions"),
  assigned: z.int().describe("Number of partitions assigned to the member"),
  inSync: z.int().nullable().describe("Number of partitions that are in sync on the member"),
  purging: z.int().nullable().describe("Number of partitions given up, but not yet deleted"),
  keys: z.int().nullable().describe("Number of keys on the member, excluding tombstones"),
  tombstones: z.int().nullable().describe("Number of deleted or expired keys not yet purged"),
  diskUsedBytes: z.int().nullable().describe("Size of the member's store on disk"),
  diskReserveBytes: z
    .int()
    .nullable()
    .describe("The part of that size that is set aside for a full disk"),
  diskAvailableBytes: z.int().nullable().describe("Free disk space for new values"),
  readsPerSecond: z.number().nullable().describe("Recent rate of client reads"),
  writesPerSecond: z.number().nullable().describe("Recent rate of client writes"),
  degraded: z
    .strictObject({
      count: z.int().describe("Their number since the member started"),
      latestAgeMs: z.int().describe("How long ago the latest one was answered"),
    })
    .optional()
    .describe("The requests that the member has answered without a majority, if any"),
  cache: cacheStatusSchema.nullable(),
  credentials: credentialStatusSchema.nullable().describe("Loaded keys and certificate"),
  issues: z.array(issueSchema).describe("Problems that block replication or rebalancing"),
  tasks: z.array(taskProgressSchema).describe("Long background work, one item for each kind"),
});

const ringSchema = z.toZod<Ring>()(
  z.strictObject({
    health: z
      .enum(["healthy", "degraded", "unavailable"])
      .describe(
        "`degraded` if a partition is under-replicated, a member is catching up or a disk is " +
          "slow, `unavailable` if a partition has no replica",
      ),
    underReplicatedPartitions: z
      .int()
      .describe("Partitions with too few reachable in-sync replicas, including those with none"),
    unavailablePartitions: z.int().describe("Partitions without a reachable in-sync replica"),
    partitionsWithoutQuorum: z
      .int()
      .describe("Partitions for which quorum requests on a key fail now"),
    failureTolerance: z
      .int()
      .describe("How many more members can fail, in the worst case, before a quorum is lost"),
    replicas: replicationFactorSchema.describe("The replication factor"),
    partitions: z.int().describe("Total number of partitions"),
    pendingPartitions: z
      .int()
      .describe("Partitions still to be transferred or caught up, summed over all members"),
    purgeHorizon: z
      .int()
      .nullable()
      .describe("Older tombstones are purged. In milliseconds since the Unix epoch"),
    members: z.array(ringMemberSchema),
    owners: z
      .array(z.array(z.int()))
      .describe(
        "Each partition's replicas in order of preference, as zero-based indexes into `members`",
      ),
  }),
);

const partitionsSchema = z.toZod<WirePartitions>()(
  z.strictObject({
    clusterId: z.string().nullable().describe("Null while the node is waiting for a cluster"),
    inSync: z.array(z.int()).describe("The partitions that are in sync on this node, 0 to 1,023"),
  }),
);

const replicaVersionSchema = z.strictObject({
  node: memberIdSchema,
  name: z.string(),
  etag: z.string().optional().describe("The version on this member; absent if it has none"),
  deleted: z.boolean().optional().describe("Whether that version is a tombstone"),
  expires: z.string().optional().describe("Expiry time (RFC 3339), if that version has a TTL"),
  transactionLockedAt: z
    .string()
    .optional()
    .describe("Since when (RFC 3339) a transaction has locked the key on this member"),
  error: z.string().optional().describe("Why the member could not be queried"),
});

const keyDiagnosticsSchema = z.toZod<KeyDiagnostics>()(
  z.strictObject({
    key: z.string(),
    partition: z.int().describe("The partition that the key hashes to"),
    preferenceList: z.array(z.string()).describe("Ids of the members assigned to the partition"),
    replicas: z.array(z.string()).describe("Ids of the members that are in sync for the partition"),
    versions: z.array(replicaVersionSchema),
    etag: z.string().optional().describe("The winning version; absent if no member has the key"),
    reason: z.string().describe("A human-readable explanation of the result"),
  }),
);

const explainQuerySchema = z.strictObject({
  // `maxLength` only documents the limit. The replicator enforces it, in bytes and with the same
  // error as for a key in a path.
  key: z.string().min(1).meta({ description: "The key to inspect", maxLength: MAX_KEY_BYTES }),
});

nameSchemas({
  Ring: ringSchema,
  RingMember: ringMemberSchema,
  CacheStatus: cacheStatusSchema,
  Partitions: partitionsSchema,
  TaskProgress: taskProgressSchema,
  KeyDiagnostics: keyDiagnosticsSchema,
  ReplicaVersion: replicaVersionSchema,
});

export function ringRoutes({ core }: ApiContext): Route[] {
  return [
    defineRoute({
      operationId: "getRing",
      method: "get",
      path: "/ring",
      summary: "Get cluster health, partition placement and load",
      description:
        "Reports the health of the cluster, and each member's partitions, load and rebalancing " +
        "progress. `inSync`, the counts, the disk and cache figures and the request rates are null for a " +
        "member that does not respond.",
      ...READS_CLUSTER,
      responses: { 200: jsonResponse("Placement status", ringSchema) },
      async handle(ctx) {
        ctx.body = await withDeadline(() => describeRing(core));
      },
    }),

    defineRoute({
      operationId: "updateRing",
      method: "put",
      path: "/ring",
      summary: "Change the replication factor",
      description:
        "The cluster rebalances in the background and keeps serving requests. It has finished " +
        "when `pendingPartitions` in `GET /ring` returns to 0.",
      ...CHANGES_CLUSTER,
      body: ringUpdateSchema,
      responses: { 200: jsonResponse("The replication factor was changed", okSchema) },
      async handle(ctx, { body }) {
        await updateRing(core, body, callerOf(ctx.socket));
        ctx.body = { ok: true };
      },
    }),

    defineRoute({
      operationId: "getPartitions",
      method: "get",
      path: "/partitions",
      summary: "List the partitions of this node",
      description:
        "Lets a client send each key to one of its replicas. That is only advice: any node " +
        "serves any key. A key's partition is `(crc & 16383) >> 4`, where `crc` is the " +
        "CRC-16/XMODEM of its UTF-8 bytes, without a leading `redis/0/`.",
      op: "routing",
      role: "read",
      scope: "none",
      responses: { 200: jsonResponse("The partitions of this node", partitionsSchema) },
      handle(ctx) {
        const inSync = core.replicator.status.inSyncPartitions;
        ctx.body = { clusterId: core.gossip.clusterId ?? null, inSync };
      },
    }),

    defineRoute({
      operationId: "explainKey",
      method: "get",
      path: "/explain/{key}",
      summary: "Inspect the replicas of a key",
      description: "Reports the version of the key on each replica, and which version wins.",
      op: "administration",
      role: "read",
      scope: "path",
      responses: { 200: jsonResponse("Key diagnostics", keyDiagnosticsSchema) },
      async handle(ctx) {
        const key = keyFromPath(ctx);
        ctx.body = await withDeadline(() => explainKey(core, key));
      },
    }),

    defineRoute({
      operationId: "explainKeyByQuery",
      method: "get",
      path: "/explain",
      summary: "Inspect the replicas of a key given in the query",
      description:
        "Equivalent to `GET /explain/{key}`, for keys that a URL path cannot carry, such as " +
        "`a/../b`.",
      op: "administration",
      role: "read",
      scope: { keysOf: ({ key }) => key },
      query: explainQuerySchema,
      responses: { 200: jsonResponse("Key diagnostics", keyDiagnosticsSchema) },
      async handle(ctx, { query }) {
        ctx.body = await withDeadline(() => explainKey(core, query.key));
      },
    }),
  ];
}
