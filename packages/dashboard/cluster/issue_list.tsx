import type { Member, Ring } from "@dnd/client";
import type { JSX } from "preact";
import { Advice } from "../shared/advice.tsx";
import { formatNames } from "../shared/format.ts";
import { Panel } from "../shared/panel.tsx";
import type { Freshness } from "../shared/polling.ts";
import { useShortList } from "../shared/short_list.tsx";
import { groupIssues } from "./cluster_stats.ts";

/** Lists what the members report, such as unreachable peers and blocked replacements. */
export function IssueList({
  members,
  ring,
  sources,
}: {
  members: readonly Member[];
  ring: Ring;
  sources: readonly Freshness[];
}): JSX.Element | null {
  // The summary already names the members that are down.
  const downIds = new Set(members.filter(({ state }) => state !== "alive").map(({ id }) => id));
  const groups = groupIssues(ring).filter(
    ({ issue }) => issue.code !== "peer-unreachable" || !downIds.has(issue.member ?? ""),
  );
  const [shown, toggle] = useShortList(groups);
  if (groups.length === 0) {
    return null;
  }

  return (
    <Panel class="issues" title="Issues" sources={sources}>
      <ul>
        {shown.map(({ id, issue, reporters }) => (
          <li key={id}>
            <Advice text={issue.message} />{" "}
            <span class="muted">(reported by {formatNames(reporters)})</span>
          </li>
        ))}
      </ul>
      {toggle}
    </Panel>
  );
}
