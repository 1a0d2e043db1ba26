import type { Item, KeyDiagnostics, ReplicaVersion } from "@dnd/client";
import type { JSX } from "preact";
import { MemberSwatch } from "../shared/components.tsx";
import { formatAge, formatBytes, formatDateTime, describeDuration } from "../shared/format.ts";
import { displayIndexOf } from "../shared/member_colors.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
const TTL_CHOICES_MS = [5 * MINUTE_MS, HOUR_MS, DAY_MS, 7 * DAY_MS, 30 * DAY_MS];

/** Receives the new TTL, or undefined if the key should never expire. */
type TtlChangeHandler = (ttlMs: number | undefined) => void;

export interface KeyMetadataProps {
  item: Item;
  /** Undefined while loading. */
  diagnostics: KeyDiagnostics | undefined;
  /** Undefined for a read-only user. */
  onTtlChange: TtlChangeHandler | undefined;
}

/** Shows a key's type, timestamps and the state of its replicas. */
export function KeyMetadata({ item, diagnostics, onTtlChange }: KeyMetadataProps): JSX.Element {
  const { contentType, size, modifiedAt, expiresAt } = item;
  const replicas = diagnostics?.versions.toSorted(
    (a, b) => displayIndexOf(a.node) - displayIndexOf(b.node),
  );

  return (
    <dl>
      <dt>Type</dt>
      <dd>
        {contentType}, {formatBytes(size)}
      </dd>
      <dt>Modified</dt>
      <dd>
        {formatDateTime(modifiedAt)}, {formatAge(modifiedAt)}
      </dd>
      <dt>Expires</dt>
      <dd>
        {onTtlChange === undefined ? (
          formatExpiry(expiresAt)
        ) : (
          <TtlSelect expiresAt={expiresAt} onChange={onTtlChange} />
        )}
      </dd>
      <dt>Replicas</dt>
      <dd>
        <ul>
          {replicas?.map((replica) => (
            <li key={replica.node}>
              <MemberSwatch memberId={replica.node} />
              {replica.name} <ReplicaState replica={replica} latestEtag={diagnostics?.etag} />
            </li>
          ))}
        </ul>
      </dd>
    </dl>
  );
}

/** A menu that always displays the current expiry, and offers new TTLs as its other options. */
function TtlSelect(props: {
  expiresAt: number | undefined;
  onChange: TtlChangeHandler;
}): JSX.Element {
  const { expiresAt, onChange } = props;

  function select(choice: string): void {
    if (choice !== "current") {
      onChange(choice === "never" ? undefined : Number(choice));
    }
  }

  return (
    <select
      aria-label="Expires"
      value="current"
      onChange={(event) => select(event.currentTarget.value)}
    >
      <option value="current">{formatExpiry(expiresAt)}</option>
      {TTL_CHOICES_MS.map((ttlMs) => (
        <option key={ttlMs} value={ttlMs}>
          in {describeDuration(ttlMs)}
        </option>
      ))}
      {expiresAt !== undefined && <option value="never">never</option>}
    </select>
  );
}

function ReplicaState(props: {
  replica: ReplicaVersion;
  latestEtag: string | undefined;
}): JSX.Element {
  const { error, etag } = props.replica;
  if (error !== undefined) {
    return <span class="warning">unreachable</span>;
  }
  if (etag === undefined) {
    return <span class="warning">missing</span>;
  }
  if (etag !== props.latestEtag) {
    return <span class="warning">outdated</span>;
  }

  return <span class="ok">up to date</span>;
}

function formatExpiry(expiresAt: number | undefined): string {
  return expiresAt === undefined ? "never" : formatDateTime(expiresAt);
}
