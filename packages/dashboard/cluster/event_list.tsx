import type { ClusterEvent } from "@dnd/client";
import type { JSX } from "preact";
import { formatDateTime } from "../shared/format.ts";

/** Lists the changes in the cluster that the connected node has noticed, newest first. */
export function EventList({ events }: { events: readonly ClusterEvent[] }): JSX.Element {
  return (
    <section class="events">
      <h2>Cluster events</h2>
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
    </section>
  );
}
