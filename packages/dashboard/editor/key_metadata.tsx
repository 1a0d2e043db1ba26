import type { KeyDiagnostics, ReplicaVersion } from "@dnd/client";
import type { JSX } from "preact";
import { MemberSwatch } from "../shared/components.tsx";
import { formatAge, formatBytes, formatDateTime } from "../shared/format.ts";
import { displayIndexOf } from "../shared/member_colors.ts";
import { typeOf } from "./draft.ts";
import { TtlField, TypeField } from "./draft_fields.tsx";
import type { Session } from "./editor_state.ts";
import type { Dispatch } from "./use_editor.ts";

export interface KeyMetadataProps {
  session: Session;
  /** Undefined while loading. */
  diagnostics: KeyDiagnostics | undefined;
  /** Undefined for a read-only user. */
  dispatch: Dispatch | undefined;
}

/** Shows the type of the value on the screen, and the metadata of the latest version. */
export function KeyMetadata({ session, diagnostics, dispatch }: KeyMetadataProps): JSX.Element {
  const { latest, draft } = session;
  const replicas = diagnostics?.versions.toSorted(
    (a, b) => displayIndexOf(a.node) - displayIndexOf(b.node),
  );

  return (
    <dl>
      <dt>Type</dt>
      <dd>{dispatch ? <TypeField draft={draft} dispatch={dispatch} /> : typeOf(draft)}</dd>
      {dispatch !== undefined && (
        <>
          <dt>New TTL</dt>
          <dd>
            <TtlField draft={draft} dispatch={dispatch} placeholder="unchanged" />
          </dd>
        </>
      )}
      {latest !== undefined && (
        <>
          <dt>Expires</dt>
          <dd>{latest.expiresAt === undefined ? "never" : formatDateTime(latest.expiresAt)}</dd>
          <dt>Size</dt>
          <dd>{formatBytes(latest.size)}</dd>
          <dt>Modified</dt>
          <dd>
            {formatDateTime(latest.modifiedAt)}, {formatAge(latest.modifiedAt)}
          </dd>
          <dt>Replicas</dt>
          <dd>
            <ul>
              {replicas?.map((replica) => (
                <li key={replica.node}>
                  <MemberSwatch memberId={replica.node} />
                  {replica.name} <ReplicaState replica={replica} latestEtag={diagnostics?.etag} />
                  <TransactionIntent replica={replica} />
                </li>
              ))}
            </ul>
          </dd>
        </>
      )}
    </dl>
  );
}

function TransactionIntent({ replica }: { replica: ReplicaVersion }): JSX.Element | null {
  if (replica.transactionLockedAt === undefined) {
    return null;
  }
  const time = formatDateTime(Date.parse(replica.transactionLockedAt));
  return <span class="warning">, locked by a transaction since {time}</span>;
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
