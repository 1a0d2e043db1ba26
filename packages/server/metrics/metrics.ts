import { Registry } from "prom-client";
import type { Core } from "../core/core.ts";
import { registerHealthMetrics, registerMemberMetrics } from "./cluster_metrics.ts";
import { registerCredentialMetrics } from "./credential_metrics.ts";
import { LatencyHistogram } from "./latency_histogram.ts";
import { LimitMetrics } from "./limit_metrics.ts";
import { registerNodeMetrics } from "./node_metrics.ts";
import { type OperationMetrics, registerOperationMetrics } from "./operation_metrics.ts";
import { processRegistry } from "./process_metrics.ts";
import { RedisMetrics } from "./redis_metrics.ts";
import { registerReplicationMetrics } from "./replication_metrics.ts";
import { registerTaskMetrics } from "./task_metrics.ts";
import { TrafficHistory } from "./traffic_history.ts";
import { registerTransactionMetrics } from "./transaction_metrics.ts";

/** The Prometheus metrics of a node, in their own registry because nodes can share a process. */
export class Metrics {
  readonly requestDuration: LatencyHistogram<[method: string, status: number, route: string]>;
  readonly operations: OperationMetrics;
  readonly limits: LimitMetrics;
  readonly redis: RedisMetrics;
  /** Served by `GET /cluster/history`, not to Prometheus. */
  readonly traffic = new TrafficHistory();
  readonly #registry = new Registry();

  constructor(core: Core, droppedLogLines: () => number = () => 0) {
    this.requestDuration = new LatencyHistogram(this.#registry, {
      name: "dnd_http_request_duration_seconds",
      help: "Latency of HTTP requests in seconds",
      labelNames: ["method", "status", "route"],
    });
    this.operations = registerOperationMetrics(this.#registry);
    this.limits = new LimitMetrics(this.#registry);
    this.redis = new RedisMetrics(this.#registry);
    registerNodeMetrics(this.#registry, core, droppedLogLines);
    registerCredentialMetrics(this.#registry, core);
    registerMemberMetrics(this.#registry, core);
    registerHealthMetrics(this.#registry, core);
    registerReplicationMetrics(this.#registry, core);
    registerTransactionMetrics(this.#registry, core);
    registerTaskMetrics(this.#registry, core);
  }

  /** Returns all metrics in the Prometheus text exposition format. */
  text(): Promise<string> {
    return Registry.merge([this.#registry, processRegistry()]).metrics();
  }
}
