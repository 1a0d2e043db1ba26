import type { Item } from "@dnd/client";
import type { JSX } from "preact";
import { type Column, DegradedNote, TableHead } from "../shared/components.tsx";
import { formatBytes, describeTtl, formatTime } from "../shared/format.ts";
import { Panel } from "../shared/panel.tsx";
import type { Freshness } from "../shared/polling.ts";
import { hrefOf } from "../shared/route.ts";
import { type FeedRow, useChangeFeed } from "./use_change_feed.ts";

const COLUMNS: Column[] = [
  { title: "Time", class: "time" },
  { title: "Change", class: "change-type" },
  { title: "Key" },
  { title: "Size or TTL", class: "number desktop-only" },
];

/** Lists the latest changes to keys anywhere in the cluster, newest first. */
export function ChangeFeedView(props: {
  connection: Freshness;
  /** Whether the node is cut off from the majority of some keys, whose changes it may not see. */
  isDegraded: boolean;
}): JSX.Element {
  const { connection, isDegraded } = props;
  const feed = useChangeFeed();
  const { rows, startedAt } = feed;

  return (
    <Panel class="changes" title="Recent changes to keys" sources={[feed, connection]}>
      {isDegraded && <DegradedNote subject="list" />}
      {rows.length === 0 &&
        startedAt !== undefined &&
        feed.staleAt === undefined &&
        !isDegraded && <p class="muted">No changes since {formatTime(startedAt)}.</p>}
      {rows.length > 0 && (
        <table class="feed">
          <TableHead columns={COLUMNS} />
          <tbody>
            {rows.map((row) => (
              <Row key={row.change?.id ?? row.time} {...row} />
            ))}
          </tbody>
        </table>
      )}
    </Panel>
  );
}

function Row({ time, isUpperBound, change }: FeedRow): JSX.Element {
  return (
    <tr>
      <td class="muted">
        {isUpperBound && "by "}
        {formatTime(time)}
      </td>
      {change === undefined ? (
        <td class="warning" colSpan={COLUMNS.length - 1}>
          Changes before this may have been missed.
        </td>
      ) : (
        <>
          <td>{change.type}</td>
          <td>
            <a href={hrefOf({ key: change.key, prefix: folderOf(change.key) })}>{change.key}</a>
          </td>
          <td class="number muted desktop-only">{change.type === "put" && describePut(change)}</td>
        </>
      )}
    </tr>
  );
}

/** Returns the TTL of a value that expires, and the size of any other value. */
function describePut({ size, modifiedAt, expiresAt }: Item): string {
  if (expiresAt === undefined) {
    return formatBytes(size);
  }

  return `TTL ${describeTtl(expiresAt - modifiedAt)}`;
}

/** Returns the key up to and including its last slash. */
function folderOf(key: string): string {
  return key.slice(0, key.lastIndexOf("/") + 1);
}
