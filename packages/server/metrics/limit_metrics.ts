// The effects of the resource limits. The gauges also cover the Redis port, which shares them.
import type { Counter, Registry } from "prom-client";
import { registerGauge, registerLabelledCounter } from "./instruments.ts";

interface Usage {
  bufferedBytes: () => number;
  queuedRequests: () => number;
}

export class LimitMetrics {
  readonly rejections: Counter<"reason">;
  readonly disconnections: Counter<"reason">;
  #usage: Usage | undefined;

  constructor(registry: Registry) {
    this.rejections = registerLabelledCounter(registry, {
      name: "dnd_http_rejections_total",
      help: "Number of HTTP requests, and runs of operations in batches, that were rejected with 429",
      label: "reason",
      values: ["overloaded", "queue-timeout", "memory"],
    });
    this.disconnections = registerLabelledCounter(registry, {
      name: "dnd_http_disconnections_total",
      help: "Number of HTTP connections that were closed because the client was too slow",
      label: "reason",
      values: ["stalled", "memory"],
    });

    registerGauge(registry, {
      name: "dnd_http_buffered_bytes",
      help: "Bytes of the memory budget in use for HTTP and Redis clients",
      read: () => this.#usage?.bufferedBytes(),
    });
    registerGauge(registry, {
      name: "dnd_http_queued_requests",
      help: "Number of HTTP requests and Redis operations that are waiting for admission",
      read: () => this.#usage?.queuedRequests(),
    });
  }

  /** Sets the source of the gauges. */
  track(usage: Usage): void {
    this.#usage = usage;
  }
}
