import { versionTime } from "@dnd/api";
import type { Change, Fetch } from "@dnd/client";
import { useRef, useState } from "preact/hooks";
import { connect } from "../shared/access.ts";
import { nodeNow } from "../shared/node_clock.ts";
import { delay, type Freshness, useWhileVisible } from "../shared/polling.ts";

const MAX_ROWS = 8;
/** Thousands of changes can arrive per second, so the list is rendered on a timer. */
const RENDER_INTERVAL_MS = 250;
const RETRY_DELAY_MS = 1000;

export interface FeedRow {
  /** When the change has happened, by the cluster's clocks. It may have arrived much later. */
  time: number;
  /** Set if the change is only known to have happened by `time`. */
  isUpperBound?: boolean;
  /** Undefined for the end of a gap, during which the feed may have missed changes. */
  change: Extract<Change, { key: string }> | undefined;
}

/** `receivedAt` is the last time at which the watch was known to work. */
export interface Feed extends Freshness {
  /** Newest first. */
  rows: readonly FeedRow[];
  /** When the first watch was connected, by the node's clock. */
  startedAt?: number;
}

/** Watches all keys while the tab is visible, and records where it may have missed changes. */
export function useChangeFeed(): Feed {
  const feed = useRef<Feed>({ rows: [] });
  const [rendered, setRendered] = useState(feed.current);

  function update(change: Partial<Feed>): void {
    feed.current = { ...feed.current, ...change };
  }

  function addRow(change: FeedRow["change"]): void {
    const { rows } = feed.current;
    const extendsGap = change === undefined && rows[0]?.change === undefined;
    const row = { change, ...timeOf(change, rows) };
    update({ rows: [row, ...rows.slice(extendsGap ? 1 : 0)].slice(0, MAX_ROWS) });
  }

  function interrupt(error?: Error): void {
    const { receivedAt, staleAt } = feed.current;
    const wasWorking = receivedAt !== undefined && staleAt === undefined;
    update({ error, staleAt: Date.now(), receivedAt: wasWorking ? Date.now() : receivedAt });
  }

  /** The client reconnects without telling its caller, so its requests are observed here. */
  const observedFetch: Fetch = async (url, init) => {
    // The client also sends health checks, whose results say nothing about the stream.
    if (!new URL(url).pathname.endsWith("/watch")) {
      return fetch(url, init);
    }

    // A watch is requested only while there is no stream.
    if (feed.current.startedAt !== undefined) {
      interrupt(feed.current.error);
    }

    const response = await fetch(url, init);
    if (response.ok) {
      // The node resumes after the last event id, or sends a `reset`. Both need that id.
      const { startedAt, staleAt } = feed.current;
      if (staleAt !== undefined && !new Headers(init.headers).has("last-event-id")) {
        addRow(undefined);
      }
      update({
        startedAt: startedAt ?? nodeNow(),
        receivedAt: Date.now(),
        staleAt: undefined,
        error: undefined,
      });
    }
    return response;
  };

  async function watch(signal: AbortSignal): Promise<void> {
    const client = connect(observedFetch);

    while (!signal.aborted) {
      try {
        for await (const change of client.watch({ signal })) {
          addRow("key" in change ? change : undefined);
        }
      } catch (error) {
        interrupt(error as Error);
      }
      await delay(RETRY_DELAY_MS);
    }
  }

  useWhileVisible((signal) => {
    const render = (): void => setRendered(feed.current);
    const renderTimer = setInterval(render, RENDER_INTERVAL_MS);
    signal.addEventListener("abort", () => {
      clearInterval(renderTimer);
      interrupt();
      render();
    });
    void watch(signal);
  });

  return rendered;
}

function timeOf(change: FeedRow["change"], rows: readonly FeedRow[]): Omit<FeedRow, "change"> {
  if (change === undefined) {
    return { time: nodeNow() };
  }
  if (change.type !== "expire") {
    return { time: versionTime(change.version) };
  }

  // An expiry has the version of its value, so only the put of that value tells its time.
  const put = rows
    .map((row) => row.change)
    .filter((earlier) => earlier?.type === "put")
    .find(({ key, version }) => key === change.key && version === change.version);
  return put?.expiresAt === undefined
    ? { time: nodeNow(), isUpperBound: true }
    : { time: put.expiresAt };
}
