import type { RemovalResult } from "@dnd/api";
import type { Core } from "../core/core.ts";
import type { ActiveCalls } from "../limits/active_calls.ts";
import type { Metrics } from "../metrics/metrics.ts";
import type { ChangeLog } from "../services/watch/change_log.ts";
import type { ResourceLimits } from "./limits/resource_limits.ts";
import type { AccessControl } from "./middleware/auth.ts";

/** The parts of a running node that the HTTP API depends on. */
export interface ApiContext {
  core: Core;
  changes: ChangeLog;
  metrics: Metrics;
  limits: ResourceLimits;
  calls: ActiveCalls;
  access: AccessControl;
  /** Decommissions the node. Resolves once it has left its cluster; the ports then close. */
  leave: () => Promise<RemovalResult>;
}
