// Runs the state machine of editor_state.ts: it sends its writes, and tells it about the key.
import type { Client, KeyDiagnostics } from "@dnd/client";
import { useLayoutEffect } from "preact/hooks";
import { type Polled, usePolling } from "../shared/polling.ts";
import { currentRoute, NEW_KEY, replaceRoute } from "../shared/route.ts";
import type { RawItem } from "./draft.ts";
import { type Drafts, useDrafts } from "./drafts.ts";
import { type EditorEvent, type EditorState, transition } from "./editor_state.ts";
import { readItem, sendWrite } from "./write.ts";

export type Dispatch = (event: EditorEvent) => void;

/** A key and its replicas, as they were read at one time. */
export interface Observation {
  item: RawItem | undefined;
  diagnostics: KeyDiagnostics;
  /** Whether fewer than a majority of the replicas have answered. */
  isDegraded: boolean;
}

/** Returns the state of a key's editor, which is `initial` unless the key has unsaved work. */
export function useEditor(
  client: Client,
  key: string,
  initial: EditorState,
): [EditorState, Dispatch] {
  const drafts = useDrafts();
  useLayoutEffect(() => {
    drafts.open(key);
    return () => drafts.close(key);
  }, [drafts, key]);

  const dispatch: Dispatch = (event) => {
    const previous = drafts.get(key) ?? initial;
    const next = transition(previous, event);
    const createdKey = key === NEW_KEY && next.phase === "editing" && next.session.base?.key;
    if (createdKey) {
      handOver(drafts, createdKey, next);
    } else {
      drafts.set(key, next);
    }

    if (next.phase === "writing" && next.attempt !== attemptOf(previous)) {
      // Ignore the report if a sign-in has dropped the write's draft meanwhile.
      const isAwaited = () => attemptOf(drafts.get(key) ?? initial) === next.attempt;
      void sendWrite(client, next.attempt.write).then((report) => isAwaited() && dispatch(report));
    }
  };
  return [drafts.get(key) ?? initial, dispatch];
}

/** Polls the replicas of a key, and tells its editor about the value whenever they have changed. */
export function useObservation(
  client: Client,
  key: string,
  dispatch: Dispatch,
): Polled<Observation> {
  const drafts = useDrafts();

  async function observe(signal: AbortSignal, previous?: Observation): Promise<Observation> {
    const state = drafts.get(key);
    const writeCount =
      state === undefined || state.phase === "loading" ? 0 : state.session.writeCount;

    const diagnostics = await client.explain(key, { signal });
    const { versions } = diagnostics;
    const answerCount = versions.filter(({ error }) => error === undefined).length;
    const hasMajority = answerCount > versions.length / 2;

    // A value may be large, so it is read again only if it has changed, or if a majority can now
    // confirm a degraded read.
    const isCurrent =
      previous !== undefined &&
      isStillValid(previous, diagnostics) &&
      !(previous.isDegraded && hasMajority);
    const item = isCurrent ? previous.item : await readItem(client, key, { signal });

    // An absent key has no entry that could carry the mark, so its replicas are counted instead.
    const isDegraded = item ? item.degraded === true : !hasMajority;

    signal.throwIfAborted();
    dispatch({ type: "observed", item, isDegraded, writeCount });
    return { item, diagnostics, isDegraded };
  }

  return usePolling(observe, [client, key]);
}

/** Passes the state of the form that has created a key to the editor of that key. */
function handOver(drafts: Drafts, key: string, state: EditorState): void {
  if (drafts.isOpen(NEW_KEY)) {
    drafts.open(key);
    replaceRoute({ ...currentRoute(), key });
  }

  // A draft from before the key was deleted stays, because only the user discards one.
  if (!drafts.unsavedKeys.includes(key)) {
    drafts.set(key, state);
  }
  drafts.delete(NEW_KEY);
}

function attemptOf(state: EditorState) {
  return state.phase === "writing" ? state.attempt : undefined;
}

function isStillValid({ item, diagnostics: before }: Observation, now: KeyDiagnostics): boolean {
  // An expired value keeps its version, so comparing versions alone would miss the expiry.
  const hasValue = now.versions.some(({ etag, deleted }) => etag && etag === now.etag && !deleted);
  const isWinner = hasValue ? now.etag === `"${item?.version}"` : item === undefined;
  return isWinner && JSON.stringify(now.versions) === JSON.stringify(before.versions);
}
