import type { Ring } from "@dnd/client";
import type { JSX } from "preact";
import { describeTask } from "./describe_task.ts";

/** Shows the long background work of the members. */
export function TaskListView({ ring }: { ring: Ring }): JSX.Element | null {
  const rows = ring.members.flatMap(({ id, name, tasks }) =>
    tasks.map((task) => (
      <li key={`${id}/${task.kind}`}>
        <label>
          {task.done < task.total ? (
            <progress key="known" value={task.done / task.total} />
          ) : (
            <progress />
          )}
          {name}: {describeTask(task)}
        </label>
      </li>
    )),
  );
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
