import type { Ring } from "@dnd/client";
import type { JSX } from "preact";
import { describeTasks } from "./describe_task.ts";

/** Shows the long background work of the members. */
export function TaskListView({ ring }: { ring: Ring }): JSX.Element | null {
  const rows = describeTasks(ring).map(({ id, text, share }) => (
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
    <section class="tasks">
      <h2>Tasks</h2>
      <ul>{rows}</ul>
    </section>
  );
}
