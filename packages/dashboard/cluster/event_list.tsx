import type { ClusterEvent } from "@dnd/client";
import type { JSX } from "preact";
import { Advice } from "../shared/advice.tsx";
import { formatDateTime } from "../shared/format.ts";
import { Panel } from "../shared/panel.tsx";
import type { Freshness } from "../shared/polling.ts";
import { useShortList } from "../shared/short_list.tsx";

/** Lists the changes in the cluster that the connected node has noticed, newest first. */
export function EventList({
  events,
  sources,
}: {
  events: readonly ClusterEvent[];
  sources: readonly Freshness[];
}): JSX.Element {
  const [shown, toggle] = useShortList(events.toReversed());

  return (
    <Panel class="events" title="Cluster events" sources={sources}>
      <ol aria-label="Cluster events">
        {shown.map(({ time, level, message }, index) => (
          <li key={index}>
            <time class="muted" dateTime={time}>
              {formatDateTime(Date.parse(time))}
            </time>{" "}
            <span class={level === "warn" ? "warning" : undefined}>
              <Advice text={message} />
            </span>
          </li>
        ))}
      </ol>
      {toggle}
    </Panel>
  );
}
