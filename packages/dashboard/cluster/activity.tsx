import type { BusyKey, Client, SlowOperation } from "@dnd/client";
import type { JSX } from "preact";
import { Cell, type Column, TableHead } from "../shared/components.tsx";
import { formatBytes, formatCount, formatDateTime, formatLatency } from "../shared/format.ts";
import { usePolling } from "../shared/polling.ts";

/** `top()` asks every member for its lists. */
const INTERVAL_MS = 5000;
const SHOWN_ROWS = 10;

const COLUMNS = {
  duration: { title: "Duration" },
  queued: { title: "Queued" },
  size: { title: "Size" },
  command: { title: "Command" },
  key: { title: "Key", class: "key" },
  time: { title: "Time" },
  client: { title: "Client" },
  member: { title: "Member" },
} satisfies Record<string, Column>;

/** Shows the busiest keys and the latest slow operations. It needs the role `admin`. */
export function ActivityView({ client }: { client: Client }): JSX.Element | null {
  const { value: top } = usePolling(() => client.top(), [client], INTERVAL_MS);
  if (top === undefined) {
    return null;
  }

  return (
    <section class="activity">
      <h2>Busiest keys of the last minute</h2>
      {top.unreachable.length > 0 && (
        <p class="warning">
          These members are down, too slow or of an older release, and are left out:{" "}
          {top.unreachable.join(", ")}
        </p>
      )}
      <div class="busy-keys">
        <KeyTable title="Reads" keys={top.reads} />
        <KeyTable title="Writes" keys={top.writes} />
      </div>
      <h2>Slow operations</h2>
      <SlowTable operations={top.slowOperations} />
    </section>
  );
}

function KeyTable({ title, keys }: { title: string; keys: BusyKey[] }): JSX.Element {
  if (keys.length === 0) {
    return <p class="muted">No {title.toLowerCase()}.</p>;
  }

  return (
    <table>
      <TableHead columns={[{ title: "Key" }, { title, class: "number" }]} />
      <tbody>
        {keys.slice(0, SHOWN_ROWS).map(({ key, count }) => (
          <tr key={key}>
            <td class="key">{key}</td>
            <td class="number">{formatCount(count)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function SlowTable({ operations }: { operations: SlowOperation[] }): JSX.Element {
  if (operations.length === 0) {
    return <p class="muted">None.</p>;
  }

  return (
    <div class="slow-operations" tabIndex={0} role="group" aria-label="Slow operations">
      <table class="cards">
        <TableHead columns={Object.values(COLUMNS)} />
        <tbody>
          {operations.map((operation, index) => (
            <tr key={index}>
              <Cell column={COLUMNS.duration}>{formatLatency(operation.durationMs)}</Cell>
              <Cell column={COLUMNS.queued}>{formatLatency(operation.queuedMs)}</Cell>
              <Cell column={COLUMNS.size}>{formatBytes(operation.sizeBytes)}</Cell>
              <Cell column={COLUMNS.command}>{operation.command}</Cell>
              <Cell column={COLUMNS.key}>{operation.key}</Cell>
              <Cell column={COLUMNS.time}>{formatDateTime(Date.parse(operation.time))}</Cell>
              <Cell column={COLUMNS.client}>{operation.client}</Cell>
              <Cell column={COLUMNS.member}>{operation.node}</Cell>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
