// The states of the editors. They live outside the components, so that a draft and a write in
// flight outlast any navigation within the page. They have values that another token may not be
// allowed to read, so a sign-in must restrict them to its grants.
import type { WireGrants } from "@dnd/api";
import { createContext, type Context } from "preact";
import { useContext, useEffect, useReducer } from "preact/hooks";
import { covers } from "../shared/access.ts";
import { NEW_KEY } from "../shared/route.ts";
import { type EditorState, hasChanges, open, transition } from "./editor_state.ts";

/** Keeps the state of the open editor, and of each closed one that the user must return to. */
export class Drafts {
  /** By the key in the route, which may be `NEW_KEY`. */
  readonly #states = new Map<string, EditorState>();
  readonly #listeners = new Set<() => void>();
  readonly #openKeys = new Set<string>();

  /** The keys with a changed draft, a write in flight, or a failure that nobody has seen. */
  get unsavedKeys(): string[] {
    return [...this.#states]
      .filter(([key, state]) => isUnsaved(state) || (!this.#openKeys.has(key) && hasFailed(state)))
      .map(([key]) => key);
  }

  get(key: string): EditorState | undefined {
    return this.#states.get(key);
  }

  set(key: string, state: EditorState): void {
    if (this.#openKeys.has(key) || isUnsaved(state) || hasFailed(state)) {
      this.#states.set(key, state);
    } else {
      this.#states.delete(key);
    }
    this.#notify();
  }

  delete(key: string): void {
    this.#states.delete(key);
    this.#notify();
  }

  /** Drops the drafts of the keys that a token may not both read and write. */
  restrictTo({ read, write }: Pick<WireGrants, "read" | "write">): void {
    for (const [key, state] of this.#states) {
      const draft = state.phase === "loading" ? undefined : state.session.draft;
      if (draft === undefined || !covers(read, draft.key) || !covers(write, draft.key)) {
        this.delete(key);
      } else if (key === NEW_KEY) {
        // Keep only the fields. The form's initial prefix and last error may name other keys.
        this.set(key, transition(open("", undefined), { type: "edit", change: draft }));
      }
    }
  }

  isOpen(key: string): boolean {
    return this.#openKeys.has(key);
  }

  open(key: string): void {
    this.#openKeys.add(key);
  }

  close(key: string): void {
    this.#openKeys.delete(key);
    const state = this.#states.get(key);
    if (state !== undefined && !isUnsaved(state)) {
      this.delete(key);
    }
  }

  /** Returns the function that ends the subscription. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  #notify(): void {
    this.#listeners.forEach((listener) => listener());
  }
}

export const DraftsContext: Context<Drafts> = createContext(new Drafts());

/** Returns the drafts of the current token, and renders the component again when they change. */
export function useDrafts(): Drafts {
  const drafts = useContext(DraftsContext);
  const [, render] = useReducer<number, void>((count) => count + 1, 0);
  useEffect(() => drafts.subscribe(render), [drafts]);
  return drafts;
}

function isUnsaved(state: EditorState): boolean {
  return state.phase === "writing" || (state.phase !== "loading" && hasChanges(state.session));
}

/** Whether the last write has ended with a question, an error or a warning. */
function hasFailed(state: EditorState): boolean {
  const outcome = state.phase === "editing" ? state.result?.outcome : undefined;
  return state.phase === "asking" || (outcome !== undefined && outcome !== "stored");
}
