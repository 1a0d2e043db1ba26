import type { ClusterInfo, Member, Ring } from "@dnd/client";
import { Fragment, type JSX } from "preact";
import { Advice } from "../shared/advice.tsx";
import { toNodeTime } from "../shared/node_clock.ts";
import { describeStaleness, useStaleSource } from "../shared/panel.tsx";
import type { Freshness, Polled } from "../shared/polling.ts";
import { describeLostConnection, summarize, type Summary } from "./summary/summary.ts";

/** Screen readers announce these instead of the title, which can change every second. */
const SEVERITY_LABELS = { ok: "Status: OK", warning: "Status: warning", error: "Status: error" };

export interface SummaryBannerProps {
  cluster: ClusterInfo;
  /** The age of `cluster`. */
  connection: Freshness;
  ring: Polled<Ring>;
  /** The time on the connected node. */
  now: number;
}

/** Gives the verdict on the cluster. It gives none that rests on stale figures. */
export function SummaryBanner({ cluster, connection, ring, now }: SummaryBannerProps): JSX.Element {
  const stale = useStaleSource([connection, ring]);
  const isDisconnected = connection.error !== undefined;

  let summary: Summary;
  if (isDisconnected) {
    summary = describeLostConnection(cluster, toNodeTime(connection.receivedAt ?? Date.now()));
  } else if (stale !== undefined) {
    summary = describeUnknownHealth(stale);
  } else if (ring.value !== undefined) {
    summary = summarize({ cluster, ring: ring.value, now });
  } else {
    return <div class="summary muted">Loading…</div>;
  }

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
            <dd>
              <Advice text={text} />
            </dd>
          </Fragment>
        ))}
        {(isDisconnected || stale) && <OtherDashboards members={cluster.members} />}
      </dl>
    </div>
  );
}

function describeUnknownHealth(stale: Freshness): Summary {
  return {
    severity: "warning",
    title: "The health of the cluster is unknown.",
    facts: {
      Effect: `${describeStaleness(stale)} ${stale.error?.message ?? ""}`,
      "What to do":
        "This page keeps retrying. If this lasts, open the dashboard of another member.",
    },
  };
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
