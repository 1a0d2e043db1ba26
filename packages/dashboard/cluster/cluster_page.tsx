import type { Client, ClusterInfo, Member } from "@dnd/client";
import { type ComponentChildren, Fragment, type JSX } from "preact";
import { useState } from "preact/hooks";
import { POLL_INTERVAL_MS, usePolling } from "../shared/polling.ts";
import { ActivityView } from "./activity.tsx";
import { ChangeFeedView } from "./change_feed.tsx";
import { EventList } from "./event_list.tsx";
import { IssueList } from "./issue_list.tsx";
import { MemberTableView } from "./member_table.tsx";
import { RingChart } from "./ring_chart.tsx";
import { summarize, type Summary } from "./summary/summary.ts";
import { TaskListView } from "./task_list.tsx";
import { TrafficCharts } from "./traffic_charts.tsx";

/** Screen readers announce these instead of the title, which can change every second. */
const SEVERITY_LABELS = { ok: "Status: OK", warning: "Status: warning", error: "Status: error" };

/** `ring()` asks every member, so an open tab would otherwise cost more the larger the cluster. */
const INTERVAL_PER_MEMBER_MS = 200;

interface ClusterPageProps {
  client: Client;
  cluster: ClusterInfo;
  /** Whether the latest request for `cluster` failed. */
  isDisconnected: boolean;
}

/** Shows the cluster's health, partition assignment, members, traffic and events. */
export function ClusterPage({ client, cluster, isDisconnected }: ClusterPageProps): JSX.Element {
  const { members } = cluster;
  const [highlightedId, setHighlightedId] = useState<string>();
  const intervalMs = Math.max(POLL_INTERVAL_MS, members.length * INTERVAL_PER_MEMBER_MS);
  const fetchState = () => Promise.all([client.ring(), client.history()]);
  const { value, error } = usePolling(fetchState, [], intervalMs);

  if (value === undefined) {
    return <main class="muted">{error?.message ?? "Loading…"}</main>;
  }

  const [ring, history] = value;
  const now = Date.parse(history.time);

  return (
    <main class={isDisconnected ? "stale" : undefined}>
      <SummaryBanner summary={summarize({ cluster, ring, isDisconnected, now })}>
        {isDisconnected && <OtherDashboards members={members} />}
      </SummaryBanner>
      <IssueList members={members} ring={ring} />
      <RingChart
        members={members}
        ring={ring}
        highlightedId={highlightedId}
        onHighlight={setHighlightedId}
      />
      <MemberTableView
        members={members}
        ring={ring}
        now={now}
        highlightedId={highlightedId}
        onHighlight={setHighlightedId}
      />
      <TaskListView ring={ring} />
      <TrafficCharts history={history} nodeName={cluster.name} />
      {cluster.role === "admin" && <ActivityView client={client} />}
      <EventList events={history.events} />
      <ChangeFeedView client={client} />
    </main>
  );
}

function SummaryBanner({
  summary,
  children,
}: {
  summary: Summary;
  children: ComponentChildren;
}): JSX.Element {
  const { severity, title, facts } = summary;
  const answers = Object.entries(facts).filter(([, text]) => text !== undefined);

  return (
    <div class={`summary ${severity}`}>
      <p class="visually-hidden" role="status">
        {SEVERITY_LABELS[severity]}
      </p>
      <h1>{title}</h1>
      <dl>
        {answers.map(([label, text]) => (
          <Fragment key={label}>
            <dt>{label}</dt>
            <dd>{withCode(text)}</dd>
          </Fragment>
        ))}
        {children}
      </dl>
    </div>
  );
}

/** Links to the other members. It prefers the web port, because browsers refuse port 6000. */
function OtherDashboards({ members }: { members: readonly Member[] }): JSX.Element | null {
  const links = members.flatMap(({ id, name, self, webAddress, httpAddress }) => {
    const address = webAddress ?? httpAddress;
    return self || address === null
      ? []
      : [
          <a key={id} href={`${location.protocol}//${address}/`}>
            {name}
          </a>,
          " ",
        ];
  });
  if (links.length === 0) {
    return null;
  }

  return (
    <>
      <dt>Other members</dt>
      <dd>{links}</dd>
    </>
  );
}

/** Renders the parts of a text that are enclosed in backticks as code. */
function withCode(text: string): (JSX.Element | string)[] {
  const toWords = (command: string) =>
    command.split(/( )/).map((word) => (word === " " ? word : <span>{word}</span>));
  return text
    .split("`")
    .map((part, index) => (index % 2 === 1 ? <code>{toWords(part)}</code> : part));
}
