import type { ClusterEvent } from "@dnd/client";
import type { JSX } from "preact";
import { formatDateTime } from "../shared/format.ts";
import { Panel } from "../shared/panel.tsx";
import type { Freshness } from "../shared/polling.ts";

/** Lists the changes in the cluster that the connected node has noticed, newest first. */
export function EventList({
  events,
  sources,
}: {
  events: readonly ClusterEvent[];
  sources: readonly Freshness[];
}): JSX.Element {
  return (
    <Panel class="events" title="Cluster events" sources={sources}>
      <ol tabIndex={0} aria-label="Cluster events">
        {events.toReversed().map(({ time, level, message }, index) => (
          <li key={index}>
            <time class="muted" dateTime={time}>
              {formatDateTime(Date.parse(time))}
            </time>{" "}
            <span class={level === "warn" ? "warning" : undefined}>{message}</span>
          </li>
        ))}
      </ol>
    </Panel>
  );
}
