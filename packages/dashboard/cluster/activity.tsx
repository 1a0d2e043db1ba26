import type { BusyKey, Client } from "@dnd/client";
import type { JSX } from "preact";
import { TableHead } from "../shared/components.tsx";
import { formatEstimate } from "../shared/format.ts";
import { Panel } from "../shared/panel.tsx";
import { type Freshness, usePolling } from "../shared/polling.ts";
import { SlowOperations } from "./slow_operations.tsx";

/** `top()` asks every member for its lists. */
const INTERVAL_MS = 5000;
const SHOWN_ROWS = 10;

/** Shows the busiest keys and the latest slow operations. It needs the role `admin`. */
export function ActivityView(props: { client: Client; connection: Freshness }): JSX.Element {
  const { client, connection } = props;
  const polled = usePolling((signal) => client.top({ signal }), [client], {
    intervalMs: INTERVAL_MS,
  });
  const top = polled.value;

  return (
    <Panel class="activity" title="Busiest keys of the last minute" sources={[polled, connection]}>
      {top !== undefined && top.unreachable.length > 0 && (
        <p class="warning">
          These members are down or too slow, and are left out: {top.unreachable.join(", ")}
        </p>
      )}
      {top !== undefined && (
        <>
          <div class="busy-keys">
            <KeyTable title="Reads" keys={top.reads} />
            <KeyTable title="Writes" keys={top.writes} />
          </div>
          <SlowOperations operations={top.slowOperations} />
        </>
      )}
    </Panel>
  );
}

function KeyTable({ title, keys }: { title: string; keys: BusyKey[] }): JSX.Element {
  if (keys.length === 0) {
    return <p class="muted">No {title.toLowerCase()}.</p>;
  }

  return (
    <table>
      <TableHead columns={[{ title: "Key" }, { title: `${title} (sampled)`, class: "number" }]} />
      <tbody>
        {keys.slice(0, SHOWN_ROWS).map(({ key, count }) => (
          <tr key={key}>
            <td class="key">{key}</td>
            <td class="number">{formatEstimate(count)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
