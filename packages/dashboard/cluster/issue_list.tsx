import type { Member, Ring } from "@dnd/client";
import type { JSX } from "preact";
import { formatNames } from "../shared/format.ts";
import { groupIssues } from "./cluster_stats.ts";

/** Lists what the members report, such as unreachable peers and blocked replacements. */
export function IssueList({
  members,
  ring,
}: {
  members: readonly Member[];
  ring: Ring;
}): JSX.Element | null {
  // The summary already names the members that are down.
  const downIds = new Set(members.filter(({ state }) => state !== "alive").map(({ id }) => id));
  const groups = groupIssues(ring).filter(
    ({ issue }) => issue.code !== "peer-unreachable" || !downIds.has(issue.member ?? ""),
  );
  if (groups.length === 0) {
    return null;
  }

  return (
    <section class="issues">
      <h2>Issues</h2>
      <ul>
        {groups.map(({ id, issue, reporters }) => (
          <li key={id}>
            {issue.message} <span class="muted">(reported by {formatNames(reporters)})</span>
          </li>
        ))}
      </ul>
    </section>
  );
}
