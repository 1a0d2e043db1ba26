import type { ClusterState } from "@dnd/resp";
import type { Admission } from "@dnd/replication";
import type { Core } from "../core/core.ts";
import type { ByteBudget } from "../limits/byte_budget.ts";
import type { OperationCounts } from "../metrics/operation_metrics.ts";
import type { RedisMetrics } from "../metrics/redis_metrics.ts";
import type { TrafficHistory } from "../metrics/traffic_history.ts";

/** The parts of a running node that a Redis port depends on. */
export interface RedisContext {
  core: Core;
  metrics: RedisMetrics;
  operations: OperationCounts;
  /** Shared with the HTTP API, like `admission` and `budget`. */
  traffic: TrafficHistory;
  admission: Admission;
  budget: ByteBudget;
  /** Only for the Redis Cluster port. */
  clusterState?: () => ClusterState;
}
