// The commands and connections of Redis clients.
import { Counter, Gauge, type Registry } from "prom-client";
import { registerLabelledCounter } from "./instruments.ts";
import { LatencyHistogram } from "./latency_histogram.ts";

/** Clients choose the names of unsupported commands, so only this many get their own series. */
const MAX_UNSUPPORTED_NAMES = 64;

export class RedisMetrics {
  /** Its counts also give the command rate and the error rate. */
  readonly commandDuration: LatencyHistogram<[command: string, status: string]>;
  readonly connections: Gauge;
  readonly disconnections: Counter<"reason">;
  readonly rejections: Counter;
  readonly #unsupportedCommands: Counter<"command">;
  readonly #unsupportedNames = new Set<string>();

  constructor(registry: Registry) {
    this.commandDuration = new LatencyHistogram(registry, {
      name: "dnd_redis_command_duration_seconds",
      help: "Latency of the supported commands of Redis clients in seconds",
      labelNames: ["command", "status"],
    });
    this.#unsupportedCommands = registerLabelledCounter(registry, {
      name: "dnd_redis_unsupported_commands_total",
      help: "Number of commands of Redis clients that failed because they are not supported",
      label: "command",
      values: ["other"],
    });
    this.rejections = new Counter({
      name: "dnd_redis_rejections_total",
      help: "Number of operations of Redis clients that admission control did not let start",
      registers: [registry],
    });
    this.connections = new Gauge({
      name: "dnd_redis_connections",
      help: "Number of open connections of Redis clients",
      registers: [registry],
    });
    this.disconnections = registerLabelledCounter(registry, {
      name: "dnd_redis_disconnections_total",
      help: "Number of connections of Redis clients that the node has closed to protect itself",
      label: "reason",
      values: ["http", "memory", "credentials"],
    });
  }

  /**
   * @param name must be safe to use as a label value
   * @returns the label that it was counted under, which is one of a limited number
   */
  countUnsupported(name: string): string {
    if (this.#unsupportedNames.size < MAX_UNSUPPORTED_NAMES) {
      this.#unsupportedNames.add(name);
    }

    const command = this.#unsupportedNames.has(name) ? name : "other";
    this.#unsupportedCommands.inc({ command });
    return command;
  }
}
