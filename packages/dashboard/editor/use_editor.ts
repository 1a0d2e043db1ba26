// Runs the state machine of editor_state.ts. The states live outside the components, so that a
// draft and a write in flight outlast any navigation within the page, and a new sign-in.
import type { Client, KeyDiagnostics } from "@dnd/client";
import { useEffect, useReducer } from "preact/hooks";
import { type Polled, usePolling } from "../shared/polling.ts";
import { currentRoute, NEW_KEY, replaceRoute } from "../shared/route.ts";
import type { RawItem } from "./draft.ts";
import { type EditorEvent, type EditorState, hasChanges, transition } from "./editor_state.ts";
import { readItem, sendWrite } from "./write.ts";

export type Dispatch = (event: EditorEvent) => void;

/** A key and its replicas, as they were read at one time. */
export interface Observation {
  item: RawItem | undefined;
  diagnostics: KeyDiagnostics;
}

/** By the key in the route: the open editor, and the closed ones that have unsaved work. */
const states = new Map<string, EditorState>();
const listeners = new Set<() => void>();

addEventListener("beforeunload", (event) => {
  if (unsavedKeys().length > 0) {
    event.preventDefault();
  }
});

/** Returns the state of a key's editor, which is `initial` unless the key has unsaved work. */
export function useEditor(
  client: Client,
  key: string,
  initial: EditorState,
): [EditorState, Dispatch] {
  useStates();
  useEffect(() => () => forgetIfSaved(key), [key]);

  const dispatch: Dispatch = (event) => {
    const previous = states.get(key) ?? initial;
    const next = transition(previous, event);
    setState(key, next);

    if (next.phase === "writing" && next.attempt !== attemptOf(previous)) {
      void sendWrite(client, next.attempt.write).then(dispatch);
    }
  };
  return [states.get(key) ?? initial, dispatch];
}

/** Polls the replicas of a key, and tells its editor about the value whenever they have changed. */
export function useObservation(
  client: Client,
  key: string,
  dispatch: Dispatch,
): Polled<Observation> {
  async function observe(signal: AbortSignal, previous?: Observation): Promise<Observation> {
    const state = states.get(key);
    const writeCount =
      state === undefined || state.phase === "loading" ? 0 : state.session.writeCount;

    // A value may be large, so it is read again only if its replicas say something new.
    const diagnostics = await client.explain(key, { signal });
    const isUnchanged = previous !== undefined && isStillValid(previous, diagnostics);
    const item = isUnchanged ? previous.item : await readItem(client, key, { signal });

    signal.throwIfAborted();
    dispatch({ type: "observed", item, writeCount });
    return { item, diagnostics };
  }

  return usePolling(observe, [client, key]);
}

/** Returns the keys with a changed draft or a write in flight. `NEW_KEY` may be one of them. */
export function unsavedKeys(): string[] {
  return [...states].filter(([, state]) => isUnsaved(state)).map(([key]) => key);
}

/** Like {@linkcode unsavedKeys}, and renders the component again when they may have changed. */
export function useUnsavedKeys(): string[] {
  useStates();
  return unsavedKeys();
}

export function discardAllDrafts(): void {
  states.clear();
}

function useStates(): void {
  const [, render] = useReducer<number, void>((count) => count + 1, 0);
  useEffect(() => {
    listeners.add(render);
    return () => void listeners.delete(render);
  }, []);
}

function setState(key: string, state: EditorState): void {
  const createdKey = key === NEW_KEY && state.phase === "editing" && state.session.base?.key;
  if (createdKey) {
    // The form has created its key, whose own editor continues from here. A draft from before the
    // key was deleted stays, because only the user discards one.
    states.delete(NEW_KEY);
    if (!unsavedKeys().includes(createdKey)) {
      states.set(createdKey, state);
    }
    if (currentRoute().key === NEW_KEY) {
      replaceRoute({ ...currentRoute(), key: createdKey });
    }
  } else {
    states.set(key, state);
  }
  listeners.forEach((listener) => listener());
}

function forgetIfSaved(key: string): void {
  const state = states.get(key);
  if (state !== undefined && !isUnsaved(state)) {
    states.delete(key);
  }
}

function isUnsaved(state: EditorState): boolean {
  return state.phase === "writing" || (state.phase !== "loading" && hasChanges(state.session));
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
