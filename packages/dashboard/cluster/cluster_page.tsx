import type { Client, ClusterInfo } from "@dnd/client";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { UnsavedDrafts } from "../editor/unsaved_drafts.tsx";
import { nodeNow } from "../shared/node_clock.ts";
import { Panel } from "../shared/panel.tsx";
import { type Freshness, POLL_INTERVAL_MS, usePolling } from "../shared/polling.ts";
import type { ViewRoute } from "../shared/route.ts";
import { ActivityView } from "./activity.tsx";
import { ChangeFeedView } from "./change_feed.tsx";
import { EventList } from "./event_list.tsx";
import { IssueList } from "./issue_list.tsx";
import { MemberTableView } from "./member_table.tsx";
import { RingChart } from "./ring_chart.tsx";
import { SummaryBanner } from "./summary_banner.tsx";
import { TaskListView } from "./task_list.tsx";
import { TrafficCharts } from "./traffic_charts.tsx";

/** `ring()` asks every member, so an open tab would otherwise cost more the larger the cluster. */
const INTERVAL_PER_MEMBER_MS = 200;

interface ClusterPageProps {
  client: Client;
  cluster: ClusterInfo;
  /** The age of `cluster`. If that is stale, the node is not answering, and so is all else. */
  connection: Freshness;
  route: ViewRoute;
}

/** Shows the cluster's health, partition assignment, members, traffic and events. */
export function ClusterPage(props: ClusterPageProps): JSX.Element {
  const { client, cluster, connection, route } = props;
  const { members } = cluster;
  const [highlightedId, setHighlightedId] = useState<string>();
  const intervalMs = Math.max(POLL_INTERVAL_MS, members.length * INTERVAL_PER_MEMBER_MS);
  const ring = usePolling((signal) => client.ring({ signal }), [client], { intervalMs });
  const history = usePolling((signal) => client.history({ signal }), [client], { intervalMs });

  const now = nodeNow();
  const ringSources = [ring, connection];
  const historySources = [history, connection];
  const memberProps = {
    members,
    sources: ringSources,
    highlightedId,
    onHighlight: setHighlightedId,
  };

  return (
    <main>
      <UnsavedDrafts route={route} />
      <SummaryBanner cluster={cluster} connection={connection} ring={ring} now={now} />
      {ring.value && <IssueList members={members} ring={ring.value} sources={ringSources} />}
      {ring.value ? (
        <RingChart {...memberProps} ring={ring.value} />
      ) : (
        <Panel class="ring" title="Partition assignment" sources={ringSources} />
      )}
      <MemberTableView {...memberProps} ring={ring.value} now={now} />
      {ring.value && <TaskListView ring={ring.value} sources={ringSources} />}
      {history.value ? (
        <TrafficCharts history={history.value} nodeName={cluster.name} sources={historySources} />
      ) : (
        <Panel class="traffic" title="Traffic" sources={historySources} />
      )}
      {cluster.role === "admin" && <ActivityView client={client} connection={connection} />}
      <EventList events={history.value?.events ?? []} sources={historySources} />
      <ChangeFeedView
        connection={connection}
        isDegraded={(ring.value?.partitionsWithoutQuorum ?? 0) > 0}
      />
    </main>
  );
}
