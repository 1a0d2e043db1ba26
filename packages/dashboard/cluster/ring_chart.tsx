import type { Ring, RingMember } from "@dnd/client";
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { formatCount, formatEstimate, formatRange, formatReplicas } from "../shared/format.ts";
import { colorOf } from "../shared/member_colors.ts";
import { Panel } from "../shared/panel.tsx";
import { isBehind, isResponding, liveReplicasPerKey } from "./cluster_stats.ts";
import { estimateKeyCount } from "./key_count.ts";
import type { MemberViewProps } from "./member_table.tsx";
import { CENTER, layOutRing, VIEW_SIZE } from "./ring_layout.ts";

const CAPTION_OFFSET = 23;

/** Shows which members each partition is assigned to, with one concentric ring per replica. */
export function RingChart(props: MemberViewProps & { ring: Ring }): JSX.Element {
  const { members, ring, sources, highlightedId, onHighlight } = props;
  const pathsByMember = useMemo(() => layOutRing(ring), [ring]);
  const keyCount = formatKeyCount(ring);
  const replicas = formatReplicas(liveReplicasPerKey(ring));
  const isUniform = ring.health === "healthy" && ring.pendingPartitions === 0;
  const aliveIds = new Set(members.filter(({ state }) => state === "alive").map(({ id }) => id));

  function classOf(member: RingMember): string {
    if (!aliveIds.has(member.id) || !isResponding(member)) {
      return "unreachable";
    }
    if (isBehind(member)) {
      return "catching-up";
    }

    const isAnotherHighlighted = highlightedId !== undefined && highlightedId !== member.id;
    return isAnotherHighlighted ? "dimmed" : "";
  }

  return (
    <Panel class="ring" title="Partition assignment" sources={sources}>
      <svg
        viewBox={`0 0 ${VIEW_SIZE} ${VIEW_SIZE}`}
        role="img"
        aria-label={`Members: ${ring.members.length}, ${replicas} per key`}
        onMouseLeave={() => onHighlight(undefined)}
      >
        {ring.members.map((member) => (
          <path
            key={member.id}
            d={pathsByMember.get(member.id) ?? ""}
            fill={colorOf(member.id)}
            stroke={colorOf(member.id)}
            class={classOf(member)}
            onMouseEnter={() => onHighlight(member.id)}
          />
        ))}
        <text x={CENTER} y={CENTER} class="figure">
          {keyCount}
        </text>
        <text x={CENTER} y={CENTER + CAPTION_OFFSET} class="muted">
          {keyCount === "1" ? `key, ${replicas}` : `keys, ${replicas}${isUniform ? " each" : ""}`}
        </text>
        {!isUniform && (
          <text x={CENTER} y={CENTER + 2 * CAPTION_OFFSET} class="muted">
            on average
          </text>
        )}
      </svg>
      <p class="small muted">
        Each slice is a group of partitions, and each ring is a replica. Faded: down. Blinking:
        catching up.
      </p>
    </Panel>
  );
}

function formatKeyCount(ring: Ring): string {
  const count = estimateKeyCount(ring);
  if (count === undefined) {
    return "–";
  }
  if (count.min < count.max) {
    return formatRange(count.min, count.max);
  }
  return count.isExact ? formatCount(count.max) : formatEstimate(count.max);
}
