import type { Admission } from "../limits/admission.ts";
import type { ByteBudget } from "../limits/byte_budget.ts";
import type { RedisMetrics } from "../metrics/redis_metrics.ts";
import type { Core } from "../node/core.ts";

/** The parts of a running node that the Redis port depends on. */
export interface RedisContext {
  core: Core;
  metrics: RedisMetrics;
  /** Shared with the HTTP API, like `budget`. */
  admission: Admission;
  budget: ByteBudget;
}
