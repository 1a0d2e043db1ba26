import type { Client } from "@dnd/client";
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { covers } from "../shared/access.ts";
import { NEW_KEY } from "../shared/route.ts";
import { FileField, TtlField, TypeField, ValueField } from "./draft_fields.tsx";
import { EditorActions } from "./editor_actions.tsx";
import { open } from "./editor_state.ts";
import { useEditor } from "./use_editor.ts";

export interface NewKeyFormProps {
  client: Client;
  /** The initial content of the key field. */
  prefix: string;
  /** The prefixes of the keys that the user may write. */
  writable: readonly string[];
}

/** Creates a key without overwriting an existing one. */
export function NewKeyForm({ client, prefix, writable }: NewKeyFormProps): JSX.Element | null {
  const [state, dispatch] = useEditor(client, NEW_KEY, open(prefix, undefined));
  const keyField = useRef<HTMLInputElement>(null);
  useEffect(() => keyField.current?.focus(), []);
  if (state.phase === "loading") {
    return null;
  }

  const { draft } = state.session;
  const refusal = findRefusal(draft.key, writable);

  return (
    <section class="editor">
      <h2>New key</h2>
      <input
        ref={keyField}
        aria-label="Key"
        class="key"
        placeholder="cart/8812"
        spellcheck={false}
        readOnly={state.phase !== "editing"}
        value={draft.key}
        onInput={(event) => dispatch({ type: "edit", change: { key: event.currentTarget.value } })}
      />
      <ValueField draft={draft} dispatch={dispatch} canWrite />
      <p class="small row links">
        <FileField label="Choose a file" dispatch={dispatch} />
      </p>
      <dl>
        <dt>Type</dt>
        <dd>
          <TypeField draft={draft} dispatch={dispatch} />
        </dd>
        <dt>TTL</dt>
        <dd>
          <TtlField draft={draft} dispatch={dispatch} placeholder="never" />
        </dd>
      </dl>
      <EditorActions state={state} dispatch={dispatch} refusal={refusal} />
    </section>
  );
}

function findRefusal(key: string, writable: readonly string[]): string | undefined {
  if (key === "") {
    return "Enter a key.";
  }
  return covers(writable, key)
    ? undefined
    : `This token can write only the keys that start with ${writable.join(" or ")}`;
}
