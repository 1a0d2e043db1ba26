import type { Change, Client, Item } from "@dnd/client";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { type Column, TableHead } from "../shared/components.tsx";
import { formatBytes, describeDuration, formatTime } from "../shared/format.ts";
import { delay, useWhileVisible } from "../shared/polling.ts";
import { hrefOf } from "../shared/route.ts";

const MAX_ROWS = 8;
/** Thousands of changes can arrive per second, so the list is rendered on a timer. */
const RENDER_INTERVAL_MS = 250;
const RETRY_DELAY_MS = 1000;

const COLUMNS: Column[] = [
  { title: "Time", class: "time" },
  { title: "Change", class: "change-type" },
  { title: "Key" },
  { title: "Size or TTL", class: "number desktop-only" },
];

interface FeedRow {
  change: Exclude<Change, { type: "reset" }>;
  receivedAt: number;
}

/** Lists the latest changes to keys anywhere in the cluster, newest first. */
export function ChangeFeedView({ client }: { client: Client }): JSX.Element {
  const rows = useRecentChanges(client);

  return (
    <section>
      <h2>Recent changes to keys</h2>
      {rows.length === 0 && <p class="muted">No changes since this page was opened.</p>}
      {rows.length > 0 && (
        <table class="feed">
          <TableHead columns={COLUMNS} />
          <tbody>
            {rows.map(({ change, receivedAt }) => (
              <tr key={change.id}>
                <td class="muted">{formatTime(receivedAt)}</td>
                <td>{change.type}</td>
                <td>
                  <a href={hrefOf({ key: change.key, prefix: folderOf(change.key) })}>
                    {change.key}
                  </a>
                </td>
                <td class="number muted desktop-only">
                  {change.type === "put" && describePut(change)}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

function useRecentChanges(client: Client): FeedRow[] {
  const [renderedRows, setRenderedRows] = useState<FeedRow[]>([]);

  useWhileVisible((signal) => {
    let rows = renderedRows;

    async function watch(): Promise<void> {
      while (!signal.aborted) {
        try {
          for await (const change of client.watch({ signal })) {
            if (change.type !== "reset") {
              rows = [{ change, receivedAt: Date.now() }, ...rows].slice(0, MAX_ROWS);
            }
          }
        } catch {
          // The summary banner already reports a node that is failing, so the feed only retries.
        }
        await delay(RETRY_DELAY_MS);
      }
    }

    void watch();
    const renderTimer = setInterval(() => setRenderedRows(rows), RENDER_INTERVAL_MS);
    signal.addEventListener("abort", () => clearInterval(renderTimer));
  });

  return renderedRows;
}

/** Returns the remaining TTL of a value that expires, and the size of any other value. */
function describePut({ size, expiresAt }: Item): string {
  if (expiresAt === undefined) {
    return formatBytes(size);
  }

  return `TTL ${describeDuration(expiresAt - Date.now())}`;
}

/** Returns the key up to and including its last slash. */
function folderOf(key: string): string {
  return key.slice(0, key.lastIndexOf("/") + 1);
}
