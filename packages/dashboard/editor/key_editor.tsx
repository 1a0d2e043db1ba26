import type { Client, KeyDiagnostics } from "@dnd/client";
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { DegradedNote } from "../shared/components.tsx";
import { Panel } from "../shared/panel.tsx";
import type { RawItem } from "./draft.ts";
import { FileField, ValueField } from "./draft_fields.tsx";
import { EditorActions, Feedback, ResultNote } from "./editor_actions.tsx";
import { hasChanges, type OpenState } from "./editor_state.ts";
import { KeyMetadata } from "./key_metadata.tsx";
import { type Dispatch, useEditor, useObservation } from "./use_editor.ts";

export interface KeyEditorProps {
  client: Client;
  /** The key to edit. Preact reserves the prop name `key`. */
  keyName: string;
  canWrite: boolean;
}

/** Shows one key's value and metadata, and lets a user with write access change them. */
export function KeyEditor({ client, keyName, canWrite }: KeyEditorProps): JSX.Element {
  const [state, dispatch] = useEditor(client, keyName, { phase: "loading", key: keyName });
  const observation = useObservation(client, keyName, dispatch);

  // Focusing scrolls the editor into view on a phone, and moves keyboard users past the key list.
  const title = useRef<HTMLParagraphElement>(null);
  useEffect(() => title.current?.focus(), []);

  return (
    <Panel class="editor" title="Key" label={keyName} sources={[observation]}>
      <p class="key title" ref={title} tabIndex={-1}>
        {keyName}
      </p>
      {observation.value?.isDegraded && <DegradedNote subject="value" />}
      {state.phase !== "loading" && (
        <Body
          state={state}
          dispatch={dispatch}
          canWrite={canWrite}
          diagnostics={observation.value?.diagnostics}
        />
      )}
    </Panel>
  );
}

function Body(props: {
  state: OpenState;
  dispatch: Dispatch;
  canWrite: boolean;
  diagnostics: KeyDiagnostics | undefined;
}): JSX.Element {
  const { state, dispatch, canWrite, diagnostics } = props;
  const { base, latest, draft } = state.session;

  if (base === undefined && !hasChanges(state.session)) {
    const result = state.phase === "editing" ? state.result : undefined;
    return (
      <Feedback state={state}>
        <div role="status">
          {result && <ResultNote result={result} session={state.session} />}
          <p class="muted">This key does not exist.</p>
        </div>
      </Feedback>
    );
  }

  return (
    <>
      <ValueField draft={draft} dispatch={dispatch} canWrite={canWrite} />
      {base?.contentType.startsWith("image/") && draft.file === undefined && (
        <Preview item={base} />
      )}
      <p class="small row links">
        {base !== undefined && <DownloadLink item={base} />}
        {canWrite && <FileField label="Replace with file" dispatch={dispatch} />}
      </p>
      <KeyMetadata
        session={state.session}
        diagnostics={diagnostics}
        dispatch={canWrite ? dispatch : undefined}
      />
      {(canWrite || hasChanges(state.session)) && (
        <EditorActions
          state={state}
          dispatch={dispatch}
          refusal={canWrite ? undefined : "This token cannot write the key."}
        >
          <button
            name="delete"
            class="danger align-end"
            disabled={state.phase !== "editing" || latest === undefined || !canWrite}
            onClick={() => dispatch({ type: "delete" })}
          >
            Delete
          </button>
        </EditorActions>
      )}
    </>
  );
}

function Preview({ item }: { item: RawItem }): JSX.Element {
  return <img src={useObjectUrl(item)} alt={`Preview of ${item.key}`} />;
}

function DownloadLink({ item }: { item: RawItem }): JSX.Element {
  return (
    <a href={useObjectUrl(item)} download={item.key.slice(item.key.lastIndexOf("/") + 1)}>
      Download
    </a>
  );
}

function useObjectUrl({ value, contentType }: RawItem): string | undefined {
  const [url, setUrl] = useState<string>();

  useEffect(() => {
    const objectUrl = URL.createObjectURL(new Blob([value], { type: contentType }));
    setUrl(objectUrl);
    return () => URL.revokeObjectURL(objectUrl);
  }, [value, contentType]);

  return url;
}
