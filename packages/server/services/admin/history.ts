import type { History } from "@dnd/api";
import type { Core } from "../../core/core.ts";
import { TRAFFIC_INTERVAL_MS, type TrafficHistory } from "../../metrics/traffic_history.ts";

/** Describes the recent traffic of this node, and the cluster events that it has noticed. */
export function describeHistory({ map, events }: Core, traffic: TrafficHistory): History {
  const time = map.clock.now();
  return {
    time: new Date(time).toISOString(),
    intervalMs: TRAFFIC_INTERVAL_MS,
    traffic: traffic.samples(time),
    events: events.recent(),
  };
}
