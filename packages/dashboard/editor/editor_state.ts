// The editor of one key, as a state machine. `transition` is pure: it sends a write by returning
// the phase `writing`, and its caller answers that with a report.
//
//     loading --observed--> editing --save--> writing --stored, failed--> editing
//                            |   ^             ^   |
//                    delete, |   | cancel      |   | conflict, no majority
//             known conflict v   |     confirm |   |
//                            asking -----------+ <-+
//
// Three rules keep an edit from being lost. Only the user discards a draft that has changes. A
// write is made from the draft as it is at that moment, never from an earlier one. And a write is
// conditional on the version that the draft was made from, or on one that a question has shown.
//
// Two more keep the screen true. A save stores the value and the type of the draft, whatever the
// key has become. And an unchanged value follows the latest version, whichever event led there.
//
// A draft that changes only the TTL is saved by a touch. That replaces no value, so it has no
// condition, and conflicts only with a delete.
import type { Preconditions, WriteOutcome } from "@dnd/api";
import {
  blankDraft,
  contentOf,
  type Draft,
  draftOf,
  type Expiry,
  expiryOf,
  findProblem,
  hasSameContent,
  isSameDraft,
  type RawItem,
  rebase,
} from "./draft.ts";
import { isResultOf, lifetimeOf, type Terms, type Write, type WriteReport } from "./write.ts";

export type Action = "save" | "delete";

/** A write, with the draft from which it was made. */
interface Attempt {
  action: Action;
  write: Write;
  draft: Draft;
}

/** What the editor knows once it has read the key. An undefined item is an absent key. */
export interface Session {
  /** The version that the draft was made from. */
  base: RawItem | undefined;
  /** The draft of `base`, without changes. */
  original: Draft;
  draft: Draft;
  /** The newest version that the editor has seen. */
  latest: RawItem | undefined;
  /** The failed writes that may be stored nevertheless, now or later. */
  unconfirmed: readonly Attempt[];
  /** The number of writes that have ended. */
  writeCount: number;
}

/**
 * Why the editor asks before it acts. A delete always asks, as `irreversible`. A key that is
 * `modified-again` may change faster than a user can answer, so that question covers any version.
 */
export type Concern = "irreversible" | "modified" | "modified-again" | "gone" | "no-majority";

/** What has become of the last write. */
export type Result =
  | { action: Action; outcome: "stored" | "degraded"; op: Write["op"] }
  | { action: Action; outcome: WriteOutcome; reason: string };

export type OpenState =
  | { phase: "editing"; session: Session; result?: Result }
  /** `terms` are those of the write that a confirmation starts. */
  | { phase: "asking"; session: Session; action: Action; concern: Concern; terms: Terms }
  | { phase: "writing"; session: Session; attempt: Attempt };

export type EditorState = { phase: "loading"; key: string } | OpenState;

export type EditorEvent =
  /** A read has returned. `writeCount` is that of the session when the read began. */
  | { type: "observed"; item: RawItem | undefined; isDegraded: boolean; writeCount: number }
  | { type: "edit"; change: Partial<Draft> }
  | { type: Action | "confirm" | "cancel" | "discard" }
  | WriteReport;

/** Returns the state for a key that was just read, or for a new key. */
export function open(key: string, item: RawItem | undefined): OpenState {
  const original = item === undefined ? blankDraft(key) : draftOf(item);
  const versions = { base: item, latest: item };
  const session = { ...versions, original, draft: original, unconfirmed: [], writeCount: 0 };
  return { phase: "editing", session };
}

/** Returns the next state. It ignores an event that does not fit the phase, as a second click. */
export function transition(state: EditorState, event: EditorEvent): EditorState {
  if (state.phase === "loading") {
    return event.type === "observed" ? open(state.key, event.item) : state;
  }

  return follow(apply(state, event));
}

function apply(state: OpenState, event: EditorEvent): OpenState {
  const { session } = state;
  switch (event.type) {
    case "edit":
      return edit(state, event.change);
    case "observed":
      // A read that has overlapped a write may show the key as it was before.
      return state.phase === "writing" || event.writeCount !== session.writeCount
        ? state
        : observe(event.isDegraded ? state : endDegraded(state, event.item), event);
    case "save":
      return state.phase === "editing" && canSave(session) ? begin(session, "save") : state;
    case "delete":
      return state.phase === "editing" ? askBeforeDelete(session) : state;
    case "confirm":
      return state.phase === "asking" && (state.action === "delete" || canSave(session))
        ? start(session, state.action, state.terms)
        : state;
    case "cancel":
      return state.phase === "asking" ? { phase: "editing", session } : state;
    case "discard":
      return state.phase === "writing" ? state : { phase: "editing", session: reset(session) };
    default:
      return state.phase === "writing" ? finish(state, event) : state;
  }
}

export function hasChanges({ draft, original }: Session): boolean {
  return !isSameDraft(draft, original);
}

export function canSave(session: Session): boolean {
  return hasChanges(session) && findProblem(session.draft, session.original) === undefined;
}

/** Whether the draft leaves the value of an existing key as it is. */
function keepsValue({ base, latest, draft, original }: Session): boolean {
  return base !== undefined && latest !== undefined && hasSameContent(draft, original);
}

/** Says what has happened to the key since the draft was made, if anything. */
export function findConflict({ base, latest }: Session): "modified" | "gone" | undefined {
  if (latest?.version === base?.version) {
    return undefined;
  }
  return latest === undefined ? "gone" : "modified";
}

function edit(state: OpenState, change: Partial<Draft>): OpenState {
  const session = { ...state.session, draft: { ...state.session.draft, ...change } };
  if (state.phase !== "editing") {
    return { ...state, session };
  }
  return { phase: "editing", session, result: keepFailure(state.result) };
}

/** A read by a majority ends the warning of a degraded write: it has that write, or a later one. */
function endDegraded(state: OpenState, item: RawItem | undefined): OpenState {
  if (state.phase !== "editing" || state.result?.outcome !== "degraded") {
    return state;
  }
  const isStored = item?.version === state.session.base?.version;
  return { ...state, result: isStored ? { ...state.result, outcome: "stored" } : undefined };
}

function observe(
  state: OpenState,
  { item, isDegraded }: EditorEvent & { type: "observed" },
): OpenState {
  const { base, latest } = state.session;
  // Distrust a lower version only in a degraded read. It may be an update that has overruled a
  // degraded write.
  const isStale = item?.degraded === true && latest !== undefined && item.version < latest.version;
  if (isStale || item === latest) {
    return state;
  }

  const ownAttempt = findOwnAttempt(state.session, item);
  if (ownAttempt !== undefined) {
    const session = settle(state.session, ownAttempt, item);
    // Any open question was about an earlier version. Only that of a delete still needs an answer.
    if (state.phase === "asking" && state.action === "delete" && item !== undefined) {
      return askBeforeDelete(session);
    }
    return { phase: "editing", session, result: successOf(ownAttempt, isDegraded) };
  }

  const session = { ...state.session, latest: item };
  if (item?.version !== base?.version) {
    return { ...state, session };
  }

  // After a write, `base` is only an estimate: the node sets the times, and tidies the type.
  return { ...state, session: hasChanges(session) ? { ...session, base: item } : reset(session) };
}

/** Shows the latest value, unless the user has changed it, or a delete or a write is under way. */
function follow(state: OpenState): OpenState {
  const { session } = state;
  if (hasChanges(session) && !keepsValue(session)) {
    return state;
  }

  // Such a draft overwrites nothing, so only a touch without a majority still needs an answer.
  if (state.phase === "asking" && state.action === "save") {
    const needsAnswer = state.concern === "no-majority" && hasChanges(session);
    return needsAnswer ? state : follow({ phase: "editing", session });
  }
  if (state.phase !== "editing" || findConflict(session) === undefined) {
    return state;
  }

  const next = reset(session);
  const draft = { ...next.draft, ttl: session.draft.ttl };
  // The success of a touch is not about the value, so it outlasts the writes to a busy key.
  const { result } = state;
  const wasTouch = result !== undefined && "op" in result && result.op === "touch";
  const kept = wasTouch && session.latest !== undefined ? result : keepFailure(result);
  return { phase: "editing", session: { ...next, draft }, result: kept };
}

function successOf({ action, write: { op } }: Attempt, isDegraded = false): Result {
  return { action, op, outcome: isDegraded ? "degraded" : "stored" };
}

/** A success no longer describes a value that has changed since. A failure remains true. */
function keepFailure(result: Result | undefined): Result | undefined {
  return result !== undefined && "reason" in result ? result : undefined;
}

function reset(session: Session): Session {
  const { original } = open(session.original.key, session.latest).session;
  return { ...session, base: session.latest, original, draft: original };
}

function termsFor(item: RawItem | undefined): Terms {
  const precondition: Preconditions = item ? { ifMatch: item.version } : { ifNoneMatch: "*" };
  return { precondition, mayDegrade: false };
}

function askBeforeDelete(session: Session): OpenState {
  const terms = termsFor(session.base);
  return { phase: "asking", session, action: "delete", concern: "irreversible", terms };
}

/** The terms are fixed now, because the user does not agree to overwrite what comes later. */
function askAboutLatest(session: Session, action: Action): OpenState {
  const concern = session.latest === undefined ? "gone" : "modified";
  return { phase: "asking", session, action, concern, terms: termsFor(session.latest) };
}

/** Starts a write that is conditional on `base`, unless that is already known to fail. */
function begin(session: Session, action: Action): OpenState {
  return findConflict(session) === undefined
    ? start(session, action, termsFor(session.base))
    : askAboutLatest(session, action);
}

function start(session: Session, action: Action, terms: Terms): OpenState {
  const { draft } = session;
  const change = action === "delete" ? ({ op: "delete" } as const) : planSave(session);
  const write = { key: draft.key, ...terms, ...change };
  return { phase: "writing", session, attempt: { action, write, draft } };
}

function planSave(session: Session) {
  const { base, draft, original } = session;
  const content = hasSameContent(draft, original) && base !== undefined ? base : contentOf(draft);
  const expiry = planExpiry(session);
  if (content === undefined || expiry === undefined) {
    throw new Error("The draft cannot be saved");
  }

  return keepsValue(session)
    ? ({ op: "touch", expiry } as const)
    : ({ op: "put", content, expiry } as const);
}

/**
 * Returns the expiry of a save. It keeps only an expiry time that the editor has seen, and so can
 * name in a question. An absent key has no time to keep, so it gets its former TTL.
 */
export function planExpiry({ base, latest, draft }: Session): Expiry | undefined {
  const expiry = expiryOf(draft);
  if (expiry !== "keep" || latest?.expiresAt !== undefined) {
    return expiry;
  }
  return latest === undefined && base !== undefined ? lifetimeOf(base) : "never";
}

function finish(state: OpenState & { phase: "writing" }, report: WriteReport): OpenState {
  const { attempt } = state;
  const session = { ...state.session, writeCount: state.session.writeCount + 1 };

  switch (report.type) {
    case "stored":
      return {
        phase: "editing",
        session: settle(session, attempt, report.item),
        result: successOf(attempt, report.isDegraded),
      };
    case "conflict":
      return resolveConflict(session, attempt, report.item);
    case "failed":
      return fail(session, attempt, report);
  }
}

function resolveConflict(session: Session, attempt: Attempt, item: RawItem | undefined): OpenState {
  const { action } = attempt;
  const stored = successOf(attempt);
  if (action === "delete" && item === undefined) {
    return { phase: "editing", session: settle(session, attempt, item), result: stored };
  }

  // If the other writer is an earlier attempt of this editor, the write continues from there.
  const ownAttempt = findOwnAttempt(session, item);
  if (ownAttempt !== undefined) {
    const settled = settle(session, ownAttempt, item);
    return action === "delete" || canSave(settled)
      ? begin(settled, action)
      : { phase: "editing", session: settled, result: stored };
  }

  const { key, precondition } = attempt.write;
  if (session.base === undefined && session.latest === undefined) {
    const reason = `The key ${key} already exists.`;
    return { phase: "editing", session, result: { action, outcome: "not-applied", reason } };
  }

  const next = { ...session, latest: item };
  const wasOverwrite = ![undefined, session.base?.version].includes(precondition.ifMatch);
  if (item === undefined || !wasOverwrite) {
    return askAboutLatest(next, action);
  }
  const terms = { precondition: { ifMatch: "*" }, mayDegrade: false };
  return { phase: "asking", session: next, action, concern: "modified-again", terms };
}

function fail(
  session: Session,
  attempt: Attempt,
  { outcome, reason, lacksMajority }: WriteReport & { type: "failed" },
): OpenState {
  const { action, write } = attempt;
  if (outcome !== "not-applied") {
    const unconfirmed = [...session.unconfirmed, attempt];
    const result = { action, outcome, reason };
    return { phase: "editing", session: { ...session, unconfirmed }, result };
  }

  // Only an atomic update can keep an expiry time, so such a save cannot degrade.
  const keepsExpiry = write.op === "put" && write.expiry === "keep";
  if (lacksMajority && !write.mayDegrade && !keepsExpiry) {
    const terms = { precondition: write.precondition, mayDegrade: true };
    return { phase: "asking", session, action, concern: "no-majority", terms };
  }

  const remedy = lacksMajority && keepsExpiry ? ". To save without one, enter a new TTL." : "";
  return { phase: "editing", session, result: { action, outcome, reason: reason + remedy } };
}

function findOwnAttempt(session: Session, item: RawItem | undefined): Attempt | undefined {
  const isNew = item?.version !== session.base?.version;
  return isNew ? session.unconfirmed.findLast(({ write }) => isResultOf(write, item)) : undefined;
}

/** Builds on a write that is stored, and keeps what the user has entered since it was sent. */
function settle(session: Session, attempt: Attempt, item: RawItem | undefined): Session {
  const opened = open(attempt.write.key, item).session;
  // A touch may have kept another client's value, from which the draft was not made.
  const isUnseen =
    attempt.write.op === "touch" && !hasSameContent(opened.original, session.original);
  const { base, original } = isUnseen ? session : opened;
  const draft = rebase(session.draft, { since: attempt.draft, onto: original });
  return { ...session, base, latest: item, original, draft, unconfirmed: [] };
}
