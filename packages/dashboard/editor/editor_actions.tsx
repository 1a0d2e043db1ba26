// The buttons of the editor, its questions, and its account of the last write.
import type { ComponentChildren, JSX } from "preact";
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import { describeTtl, formatBytes, formatDateTime } from "../shared/format.ts";
import { findProblem, type RawItem, typeOf } from "./draft.ts";
import { toEditableText } from "./editable_text.ts";
import {
  type Action,
  canSave,
  findConflict,
  hasChanges,
  type OpenState,
  planExpiry,
  type Result,
  type Session,
} from "./editor_state.ts";
import type { Dispatch } from "./use_editor.ts";

const MODIFIED = "Another client has modified this key.";

const WORDS = {
  save: { done: "Saved", notDone: "Not saved", underWay: "Saving…" },
  delete: { done: "Deleted", notDone: "Not deleted", underWay: "Deleting…" },
} satisfies Record<Action, object>;

export interface EditorActionsProps {
  state: OpenState;
  dispatch: Dispatch;
  /** Says why the user may not write the key, if that is so. */
  refusal?: string | undefined;
  /** Further buttons. */
  children?: ComponentChildren;
}

/**
 * The buttons and their messages stick to the bottom of the screen, however long the value is.
 * Otherwise a save that has failed would look like one that has succeeded.
 */
export function EditorActions(props: EditorActionsProps): JSX.Element {
  const { state, dispatch, refusal, children } = props;
  const { session } = state;

  return (
    <Feedback state={state}>
      <div class="row actions">
        <button
          name="save"
          class="primary"
          disabled={state.phase !== "editing" || !canSave(session) || refusal !== undefined}
          onClick={() => dispatch({ type: "save" })}
        >
          Save
        </button>
        <button
          disabled={state.phase === "writing" || !hasChanges(session)}
          onClick={() => dispatch({ type: "discard" })}
        >
          Discard changes
        </button>
        {children}
      </div>
      <div class="small status" role="status">
        {state.phase === "writing" && <p class="muted">{WORDS[state.attempt.action].underWay}</p>}
        {state.phase === "editing" && state.result && (
          <ResultNote result={state.result} session={session} />
        )}
        {state.phase === "editing" && <DraftNote session={session} />}
        {hasChanges(session) && (
          <p class="warning">{refusal ?? findProblem(session.draft, session.original)}</p>
        )}
      </div>
      {state.phase === "asking" && <Question state={state} dispatch={dispatch} />}
    </Feedback>
  );
}

/** Scrolls to each question and to the end of each write, in case the user has scrolled away. */
export function Feedback(props: { state: OpenState; children: ComponentChildren }): JSX.Element {
  const { state, children } = props;
  const element = useRef<HTMLDivElement>(null);
  const concern = state.phase === "asking" ? state.concern : undefined;
  const result = state.phase === "editing" ? state.result : undefined;

  useEffect(() => {
    const { top = 0, bottom = 0 } = element.current?.getBoundingClientRect() ?? {};
    const isInView = top >= 0 && Math.floor(bottom) <= innerHeight;
    if ((concern !== undefined || result !== undefined) && !isInView) {
      element.current?.scrollIntoView({ block: "nearest" });
    }
  }, [concern, result]);

  return (
    <div class="feedback" ref={element} tabIndex={-1}>
      {children}
    </div>
  );
}

export function ResultNote({ result, session }: { result: Result; session: Session }): JSX.Element {
  const { done, notDone } = WORDS[result.action];

  switch (result.outcome) {
    case "stored":
      return <p class="ok">{done}.</p>;
    case "degraded":
      return (
        <p class="warning">
          {done}, but degraded: fewer than a majority of the replicas have the write so far.
        </p>
      );
    case "partial":
      return (
        <p class="warning">
          {done}, but too few replicas have confirmed it. {result.reason}
        </p>
      );
    case "unknown":
      return (
        <p class="warning">
          The outcome is unknown: the key may have been {done.toLowerCase()}, or may still be. It is
          safe to try again. <span class="muted">{result.reason}</span>
        </p>
      );
    case "not-applied":
      return (
        <p class="error">
          {notDone}. {result.reason}
          {session.unconfirmed.length > 0 && " The outcome of an earlier attempt is still unknown."}
        </p>
      );
  }
}

function DraftNote({ session }: { session: Session }): JSX.Element | null {
  const conflict = findConflict(session);
  if (!hasChanges(session)) {
    return null;
  }
  if (conflict === undefined) {
    const type = typeOf(session.draft);
    const note = type === session.base?.contentType ? "" : ` Its type is ${type}.`;
    return <p class="muted">This draft has unsaved changes.{note}</p>;
  }

  const fact = conflict === "gone" ? describeGone(session.base) : MODIFIED;
  return <p class="warning">{fact} Saving will ask for confirmation.</p>;
}

function describeGone(item: RawItem | undefined): string {
  return `This key has ${item?.expiresAt === undefined ? "" : "expired or "}been deleted.`;
}

function Question(props: {
  state: OpenState & { phase: "asking" };
  dispatch: Dispatch;
}): JSX.Element {
  const { state, dispatch } = props;
  const { session, action, concern } = state;
  const { message, label } = wordQuestion(state);
  const element = useRef<HTMLDivElement>(null);

  // The question itself takes the focus, because a repeated Enter would press any of its buttons.
  // If it comes while the user is typing, it leaves the focus in the field.
  useLayoutEffect(() => {
    if (!document.activeElement?.matches("input, textarea")) {
      element.current?.focus({ preventScroll: true });
    }
  }, []);

  function cancelOnEscape({ key, isComposing }: KeyboardEvent): void {
    if (key !== "Escape" || isComposing) {
      return;
    }
    if (element.current?.contains(document.activeElement)) {
      // Return to the button that has raised the question, once a render has enabled it again.
      const opener = document.querySelector<HTMLElement>(`button[name=${action}]`);
      requestAnimationFrame(() => opener?.focus());
    }
    dispatch({ type: "cancel" });
  }

  useLayoutEffect(() => {
    addEventListener("keydown", cancelOnEscape);
    return () => removeEventListener("keydown", cancelOnEscape);
  });

  return (
    <div class="confirmation" role="alert" ref={element} tabIndex={-1}>
      <p>{message}</p>
      <div class="row">
        <button
          class="primary"
          disabled={action === "save" && !canSave(session)}
          onClick={() => dispatch({ type: "confirm" })}
        >
          {label}
        </button>
        <button onClick={() => dispatch({ type: "cancel" })}>Cancel</button>
      </div>
      {concern.startsWith("modified") && session.latest && <OtherVersion item={session.latest} />}
    </div>
  );
}

function wordQuestion(state: OpenState & { phase: "asking" }): { message: string; label: string } {
  const { session, action, concern } = state;
  const { base, draft } = session;
  const expiry = describeExpiry(session);
  const loss = hasChanges(session) ? " Deleting discards your unsaved changes." : "";
  const effect =
    action === "save"
      ? ` Overwriting stores the value and the type shown here, with ${expiry}.`
      : loss;

  switch (concern) {
    case "irreversible":
      return { message: `Permanently delete ${draft.key}?${effect}`, label: "Delete key" };
    case "modified":
      return {
        message: MODIFIED + effect,
        label: action === "save" ? "Overwrite" : "Delete anyway",
      };
    case "modified-again":
      return {
        message: `Another client has modified this key again.${effect}`,
        label: action === "save" ? "Overwrite any version" : "Delete any version",
      };
    case "gone":
      return {
        message: `${describeGone(base)} Create it again, with ${expiry}?`,
        label: "Create again",
      };
    case "no-majority":
      return {
        message:
          `${WORDS[action].notDone}: without a majority of the replicas, this node cannot check ` +
          "whether the key has changed. A degraded write replaces any value that the " +
          "unreachable replicas have.",
        label: action === "save" ? "Save anyway" : "Delete anyway",
      };
  }
}

function describeExpiry(session: Session): string {
  const expiry = planExpiry(session);
  const expiresAt = session.latest?.expiresAt;
  if (expiry === "keep" && expiresAt !== undefined) {
    return `the key's own TTL, by which it now expires at ${formatDateTime(expiresAt)}`;
  }
  return typeof expiry === "number" ? `a TTL of ${describeTtl(expiry)}` : "no TTL";
}

function OtherVersion({ item }: { item: RawItem }): JSX.Element {
  const body = toEditableText(item.value, item.contentType);

  return (
    <details class="small">
      <summary>
        The stored value: {item.contentType}, {formatBytes(item.size)}
      </summary>
      {body.kind === "text" ? <pre>{body.text}</pre> : <p>It cannot be shown as text.</p>}
    </details>
  );
}
