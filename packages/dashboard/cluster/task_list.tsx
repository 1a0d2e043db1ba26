import type { Ring } from "@dnd/client";
import type { JSX } from "preact";
import { Panel } from "../shared/panel.tsx";
import type { Freshness } from "../shared/polling.ts";
import { useShortList } from "../shared/short_list.tsx";
import { describeTasks } from "./describe_task.ts";

/** Shows the long background work of the members. */
export function TaskListView({
  ring,
  sources,
}: {
  ring: Ring;
  sources: readonly Freshness[];
}): JSX.Element | null {
  const [shown, toggle] = useShortList(describeTasks(ring));
  const rows = shown.map(({ id, text, share }) => (
    <li key={id}>
      <label>
        {share === undefined ? <progress /> : <progress key="known" value={share} />}
        {text}
      </label>
    </li>
  ));
  if (rows.length === 0) {
    return null;
  }

  return (
    <Panel class="tasks" title="Tasks" sources={sources}>
      <ul>{rows}</ul>
      {toggle}
    </Panel>
  );
}
