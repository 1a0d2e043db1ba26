import { describeMemberState } from "@dnd/api";
import type { CacheStatus, Member, Ring, RingMember } from "@dnd/client";
import type { JSX } from "preact";
import { Cell, type Column, MemberSwatch, TableHead } from "../shared/components.tsx";
import { formatBytes, formatCount, describeDuration } from "../shared/format.ts";
import { Panel } from "../shared/panel.tsx";
import type { Freshness } from "../shared/polling.ts";
import { useShortList } from "../shared/short_list.tsx";
import { hasClockSkew, isBehind, isResponding } from "./cluster_stats.ts";
import { cacheFacts } from "./describe_cache.ts";

const NO_DATA = "–";

const COLUMNS = {
  name: { title: "Name and address", class: "name" },
  zone: { title: "Zone", class: "zone" },
  group: { title: "Group", class: "group" },
  state: { title: "State", class: "state" },
  keys: { title: "Keys", class: "number" },
  disk: { title: "Disk used", class: "number" },
  cache: { title: "Cache", class: "number cache" },
  requests: { title: "Requests/s", class: "number" },
  clockSkew: { title: "Clock skew", class: "number" },
} satisfies Record<string, Column>;

/** What the member table and the ring chart share. */
export interface MemberViewProps {
  members: readonly Member[];
  ring: Ring | undefined;
  sources: readonly Freshness[];
  /** The id of the member that is hovered or focused in either of them. */
  highlightedId: string | undefined;
  onHighlight: (memberId: string | undefined) => void;
}

/**
 * Lists the members with their addresses, state and load. Unhealthy members come first.
 *
 * @param props.now the time on the connected node
 */
export function MemberTableView(props: MemberViewProps & { now: number }): JSX.Element {
  const { members, ring, sources, now, highlightedId, onHighlight } = props;
  const statsById = new Map(ring?.members.map((stats) => [stats.id, stats]));
  const rank = (member: Member) => Number(isHealthy(member, statsById.get(member.id)));
  const [shown, toggle] = useShortList(members.toSorted((a, b) => rank(a) - rank(b)));

  return (
    <Panel class="members" title="Members" sources={sources}>
      <table class="cards" onMouseLeave={() => onHighlight(undefined)}>
        <TableHead columns={Object.values(COLUMNS)} />
        <tbody>
          {shown.map((member) => (
            <tr
              key={member.id}
              class={member.id === highlightedId ? "selected" : ""}
              tabIndex={0}
              onMouseEnter={() => onHighlight(member.id)}
              onFocus={() => onHighlight(member.id)}
              onBlur={() => onHighlight(undefined)}
            >
              <MemberCells member={member} stats={statsById.get(member.id)} now={now} />
            </tr>
          ))}
        </tbody>
      </table>
      {toggle}
    </Panel>
  );
}

interface MemberCellsProps {
  member: Member;
  /** Undefined until a ring with this member has been fetched. */
  stats: RingMember | undefined;
  now: number;
}

function MemberCells(props: MemberCellsProps): JSX.Element {
  const { member, stats } = props;
  const hasReported = stats !== undefined && isResponding(stats);
  const tombstones = stats?.tombstones ?? 0;
  const requestRate = (stats?.readsPerSecond ?? 0) + (stats?.writesPerSecond ?? 0);

  return (
    <>
      <td class={COLUMNS.name.class}>
        <MemberSwatch memberId={member.id} />
        {member.name} {member.self && <span class="small muted">this node</span>}
        <div class="detail">Gossip {member.address}</div>
        {member.httpAddress !== null && <div class="detail">HTTP {member.httpAddress}</div>}
      </td>
      <Cell column={COLUMNS.zone}>{stats?.zone ?? NO_DATA}</Cell>
      <Cell column={COLUMNS.group}>{member.group ?? NO_DATA}</Cell>
      <Cell column={COLUMNS.state}>
        <MemberState {...props} />
      </Cell>
      <Cell column={COLUMNS.keys}>
        {hasReported ? formatCount(stats.keys ?? 0) : NO_DATA}
        {tombstones > 0 && (
          <div class="detail" title="Tombstones that are not purged yet">
            {formatCount(tombstones)} deleted
          </div>
        )}
      </Cell>
      <Cell column={COLUMNS.disk}>
        <DiskUse stats={stats} />
      </Cell>
      <Cell column={COLUMNS.cache}>
        {stats?.cache ? <CacheUse cache={stats.cache} /> : NO_DATA}
      </Cell>
      <Cell column={COLUMNS.requests}>{hasReported ? formatCount(requestRate) : NO_DATA}</Cell>
      <Cell column={COLUMNS.clockSkew}>
        <span class={hasClockSkew(member) ? "warning" : "muted"}>{formatClockSkew(member)}</span>
      </Cell>
    </>
  );
}

function DiskUse({ stats }: { stats: RingMember | undefined }): JSX.Element {
  const usedBytes = stats?.diskUsedBytes ?? null;
  const availableBytes = stats?.diskAvailableBytes ?? null;
  if (usedBytes === null || availableBytes === null) {
    return <>{NO_DATA}</>;
  }

  const reserveBytes = stats?.diskReserveBytes ?? 0;
  return (
    <>
      {formatBytes(Math.max(usedBytes - reserveBytes, 0))}
      {reserveBytes > 0 && (
        <div class="detail" title="A file that the node gives up to recover from a full disk">
          + {formatBytes(reserveBytes)} reserve
        </div>
      )}
      <div class={availableBytes === 0 ? "detail error" : "detail"}>
        {formatBytes(availableBytes)} free
      </div>
    </>
  );
}

function CacheUse({ cache }: { cache: CacheStatus }): JSX.Element {
  const { size, hits, largeMisses } = cacheFacts(cache);
  return (
    <>
      {hits}
      <div class="detail">{size}</div>
      {largeMisses !== undefined && <div class="detail">{largeMisses}</div>}
    </>
  );
}

/** Shows the state in the words of `dnd members`, and below it what else is known. */
function MemberState({ member, stats, now }: MemberCellsProps): JSX.Element {
  const { state, stateSince, keyMismatch } = member;

  let detail: string | undefined;
  if (keyMismatch) {
    detail = "running";
  } else if (state !== "alive") {
    detail =
      stateSince === null ? undefined : `for ${describeDuration(now - Date.parse(stateSince))}`;
  } else if (stats !== undefined && !isResponding(stats)) {
    detail = "RPCs fail";
  } else if (member.leaving) {
    detail = "handing off";
  } else if (stats !== undefined && isBehind(stats)) {
    detail = "catching up";
  }

  return (
    <>
      <span class={isHealthy(member, stats) ? "ok" : "warning"}>{describeMemberState(member)}</span>
      {detail !== undefined && <div class="detail">{detail}</div>}
    </>
  );
}

function isHealthy(member: Member, stats: RingMember | undefined): boolean {
  return describeMemberState(member) === "alive" && (stats === undefined || isResponding(stats));
}

/** Formats a member's clock offset with a sign, which is `+` if its clock is ahead. */
function formatClockSkew({ state, clockOffsetMs }: Member): string {
  if (state !== "alive" || clockOffsetMs === null) {
    return NO_DATA;
  }

  const sign = clockOffsetMs < 0 ? "−" : "+";
  const skewMs = Math.abs(clockOffsetMs);
  if (skewMs >= 1000) {
    return sign + describeDuration(skewMs);
  }

  return `${sign}${skewMs.toFixed(skewMs < 10 ? 1 : 0)} ms`;
}
