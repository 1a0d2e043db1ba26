// The state of this node and of its store.
import type { Registry } from "prom-client";
import type { Core } from "../core/core.ts";
import { createSampler } from "../core/sampler.ts";
import { registerGauge, registerTotal } from "./instruments.ts";
import { LatencyHistogram } from "./latency_histogram.ts";

export function registerNodeMetrics(
  registry: Registry,
  core: Core,
  droppedLogLines: () => number,
): void {
  const sampleReadiness = createSampler(() => core.readiness());
  registerGauge(registry, {
    name: "dnd_ready",
    help: "Whether the node is ready (1) or not (0)",
    read: async () => Number((await sampleReadiness())?.ready === true),
  });

  registerTotal(registry, {
    name: "dnd_background_failures_total",
    help: "Number of failed runs of background tasks",
    label: "task",
    read: () => core.failures.totals,
  });

  registerTotal(registry, {
    name: "dnd_limit_refusals_total",
    help: "Number of requests, operations and connections of clients that a limit has refused",
    label: "limit",
    read: () => core.failures.refusalTotals,
  });

  registerTotal(registry, {
    name: "dnd_log_lines_dropped_total",
    help: "Number of log lines that were dropped because their destination was stalled or failing",
    read: droppedLogLines,
  });

  registerStoreMetrics(registry, core);
  registerCacheMetrics(registry, core);
}

function registerCacheMetrics(registry: Registry, { map: { cache }, replicator }: Core): void {
  registerGauge(registry, {
    name: "dnd_cache_bytes",
    help: "Memory that the cache of records has taken, in bytes",
    read: () => cache.bytes,
  });
  registerGauge(registry, {
    name: "dnd_cache_limit_bytes",
    help: "The value of --cache-size, in bytes",
    read: () => cache.maxBytes,
  });
  registerGauge(registry, {
    name: "dnd_cache_full",
    help: "1 while more values would displace others from the cache, else 0",
    read: () => Number(cache.isFull),
  });
  registerGauge(registry, {
    name: "dnd_cache_complete_ratio",
    help: "Fraction of this node's in-sync partitions whose keys are all cached, with or without their values",
    read() {
      const partitions = replicator.status.inSyncPartitions;
      const completeCount = partitions.filter((partition) => cache.isComplete(partition)).length;
      return partitions.length === 0 ? undefined : completeCount / partitions.length;
    },
  });

  registerTotal(registry, {
    name: "dnd_cache_reads_total",
    help: "Number of reads of single keys that the cache has answered (hit), or the disk (miss)",
    label: "result",
    read: () => Object.entries({ hit: cache.hits, miss: cache.misses }),
  });
  registerTotal(registry, {
    name: "dnd_cache_large_misses_total",
    help: "Number of misses for values above 16 KiB, which are never cached",
    read: () => cache.largeMisses,
  });
}

function registerStoreMetrics(registry: Registry, core: Core): void {
  const { map } = core;

  registerGauge(registry, {
    name: "dnd_keys",
    help: "Number of keys stored on this node, excluding tombstones",
    read: () => map.size,
  });
  registerGauge(registry, {
    name: "dnd_tombstones",
    help: "Number of deleted or expired keys that this node has not purged yet",
    read: () => map.deletedKeyCount,
  });
  registerGauge(registry, {
    name: "dnd_purge_horizon_age_seconds",
    help: "Age of the time up to which tombstones are purged, in seconds. Absent in a new cluster",
    read() {
      const { purgeHorizon } = core.replicator.status;
      return purgeHorizon === undefined ? undefined : (map.clock.now() - purgeHorizon) / 1000;
    },
  });
  registerGauge(registry, {
    name: "dnd_overloaded",
    help: "1 while requests keep arriving faster than this node can serve them, else 0",
    read: () => Number(core.activity.overload.isOverloaded),
  });
  registerTotal(registry, {
    name: "dnd_backlog_seconds_total",
    help: "Time in which requests were shed or queued for over 1 s, or a Redis client stayed ahead of this node",
    read: () => core.activity.overload.backlogMs / 1000,
  });
  registerGauge(registry, {
    name: "dnd_slow_disk",
    help: "1 while this node's commits take so long that it could not stand in for another member, else 0",
    read: () => Number(map.writer.isSlow),
  });
  registerGauge(registry, {
    name: "dnd_store_disk_used_bytes",
    help: "Size of the store's files in bytes",
    read: createSampler(() => map.disk.diskUsage()),
  });
  registerGauge(registry, {
    name: "dnd_store_disk_reserve_bytes",
    help: "The part of dnd_store_disk_used_bytes that is set aside for a full disk",
    read: createSampler(() => map.disk.reserveBytes()),
  });
  registerGauge(registry, {
    name: "dnd_store_disk_available_bytes",
    help: "Free disk space for new values in bytes, excluding the headroom for compactions",
    read: createSampler(() => map.disk.availableBytes()),
  });

  registerTotal(registry, {
    name: "dnd_store_corruptions_total",
    help: "Number of times that the store has found and dropped corrupted data",
    read: () => core.corruptionCount(),
  });

  const commitDuration = new LatencyHistogram<[]>(registry, {
    name: "dnd_store_commit_duration_seconds",
    help: "Latency of the store's group commits in seconds, including the flush to disk",
    labelNames: [],
  });
  map.on("commit", ({ durationMs }) => commitDuration.observe([], durationMs));
}
