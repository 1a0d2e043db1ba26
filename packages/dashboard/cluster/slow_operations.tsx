import type { SlowOperation } from "@dnd/client";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { Cell, type Column } from "../shared/components.tsx";
import { formatBytes, formatDateTime, formatLatency } from "../shared/format.ts";
import { useShortList } from "../shared/short_list.tsx";

interface SortableColumn extends Column {
  read: (operation: SlowOperation) => number | string;
  /** Formats a numeric value. Such a column is first sorted in descending order. */
  format?: (value: number) => string;
}

const DURATION: SortableColumn = {
  title: "Duration",
  read: ({ durationMs }) => durationMs,
  format: formatLatency,
};

const COLUMNS: SortableColumn[] = [
  DURATION,
  { title: "Queued", read: ({ queuedMs }) => queuedMs, format: formatLatency },
  { title: "Size", read: ({ sizeBytes }) => sizeBytes, format: formatBytes },
  { title: "Command", read: ({ command }) => command },
  { title: "Key", class: "key", read: ({ key }) => key ?? "" },
  { title: "Time", read: ({ time }) => Date.parse(time), format: formatDateTime },
  { title: "Client", read: ({ client }) => client },
  { title: "Member", read: ({ node }) => node },
];

interface Order {
  column: SortableColumn;
  direction: "ascending" | "descending";
}

/** Lists the recent slow operations, the slowest first. Only its button pauses the list. */
export function SlowOperations({ operations }: { operations: SlowOperation[] }): JSX.Element {
  const [order, setOrder] = useState<Order>({ column: DURATION, direction: "descending" });
  const [paused, setPaused] = useState<SlowOperation[]>();
  const [shown, toggle] = useShortList(sort(paused ?? operations, order));

  function sortBy(column: SortableColumn): void {
    const isDescending =
      column === order.column ? order.direction === "ascending" : column.format !== undefined;
    setOrder({ column, direction: isDescending ? "descending" : "ascending" });
  }

  if (shown.length === 0) {
    return (
      <>
        <h2>Slow operations</h2>
        <p class="muted">None.</p>
      </>
    );
  }

  return (
    <>
      <div class="row heading">
        <h2>Slow operations</h2>
        <span class="small muted align-end">{paused && "Paused: newer ones are not shown"}</span>
        <button class="link small" onClick={() => setPaused(paused ? undefined : operations)}>
          {paused ? "Resume" : "Pause"}
        </button>
      </div>
      <div class="slow-operations" role="group" aria-label="Slow operations">
        <table class="cards">
          <thead>
            <tr>
              {COLUMNS.map((column) => (
                <th
                  key={column.title}
                  scope="col"
                  aria-sort={column === order.column ? order.direction : undefined}
                >
                  <button class="link" onClick={() => sortBy(column)}>
                    {column.title}
                  </button>
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {shown.map((operation, index) => (
              <tr key={index}>
                {COLUMNS.map((column) => (
                  <Cell key={column.title} column={column}>
                    {formatCell(column, operation)}
                  </Cell>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {toggle}
    </>
  );
}

function sort(operations: SlowOperation[], { column, direction }: Order): SlowOperation[] {
  const sign = direction === "ascending" ? 1 : -1;
  return operations.toSorted((a, b) => {
    const [first, second] = [column.read(a), column.read(b)];
    return sign * (Number(first > second) - Number(first < second));
  });
}

function formatCell({ read, format }: SortableColumn, operation: SlowOperation): string {
  const value = read(operation);
  return typeof value === "number" && format !== undefined ? format(value) : String(value);
}
