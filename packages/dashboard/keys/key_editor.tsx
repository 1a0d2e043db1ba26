import { isJsonType, isTextType } from "@dnd/api";
import type { Client } from "@dnd/client";
import type { JSX } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { findJsonError } from "./format_json.ts";
import { KeyMetadata } from "./key_metadata.tsx";
import { type Confirmation, type RawItem, useKeyEditor } from "./use_key_editor.ts";

const MIN_ROWS = 6;
const MAX_ROWS = 24;

export interface KeyEditorProps {
  client: Client;
  /** The key to edit. Preact reserves the prop name `key`. */
  keyName: string;
  canWrite: boolean;
}

/** Shows one key's value and metadata, and lets a user with write access change them. */
export function KeyEditor({ client, keyName, canWrite }: KeyEditorProps): JSX.Element {
  const editor = useKeyEditor(client, keyName);
  const { item, draft, confirmation } = editor;

  const isJson = item !== undefined && isJsonType(item.contentType);
  const isText = isJson || (item !== undefined && isTextType(item.contentType));
  const jsonError = useMemo(() => (isJson ? findJsonError(draft) : undefined), [draft, isJson]);
  const canSave = editor.hasUnsavedChanges && jsonError === undefined;

  // Focusing scrolls the editor into view on a phone, and moves keyboard users past the key list.
  const section = useRef<HTMLElement>(null);
  useEffect(() => section.current?.focus(), []);

  return (
    <section class="editor" ref={section} tabIndex={-1} aria-label={keyName}>
      <h2>Key</h2>
      <p class="key title">{keyName}</p>
      {editor.isLoaded && item === undefined && <p class="muted">This key does not exist.</p>}
      {isText && (
        <textarea
          aria-label="Value"
          rows={Math.max(MIN_ROWS, draft.split("\n", MAX_ROWS).length)}
          spellcheck={false}
          readOnly={!canWrite}
          value={draft}
          onInput={(event) => editor.setDraft(event.currentTarget.value)}
        />
      )}
      {item !== undefined && <DownloadLink item={item} />}
      <p class="small status" role="status">
        <span class="error">{editor.errorMessage}</span>{" "}
        {jsonError !== undefined && <span class="warning">Invalid JSON: {jsonError}</span>}
      </p>
      {confirmation !== undefined && (
        <ConfirmationPrompt confirmation={confirmation} onCancel={editor.reload} />
      )}
      {canWrite && confirmation === undefined && item !== undefined && (
        <div class="row">
          {isText && (
            <button class="primary" disabled={!canSave} onClick={editor.save}>
              Save
            </button>
          )}
          <UploadButton onSelect={editor.replaceWithFile} />
          <button class="danger align-end" onClick={editor.requestDelete}>
            Delete
          </button>
        </div>
      )}
      {item !== undefined && (
        <KeyMetadata
          item={item}
          diagnostics={editor.diagnostics}
          onTtlChange={canWrite ? editor.setTtl : undefined}
        />
      )}
    </section>
  );
}

function ConfirmationPrompt(props: {
  confirmation: Confirmation;
  onCancel: () => void;
}): JSX.Element {
  const { message, confirmLabel, onConfirm } = props.confirmation;

  return (
    <div class="confirmation" role="alert">
      <p>{message}</p>
      <div class="row">
        <button class="primary" onClick={onConfirm}>
          {confirmLabel}
        </button>
        <button onClick={props.onCancel}>Cancel and reload</button>
      </div>
    </div>
  );
}

function UploadButton({ onSelect }: { onSelect: (file: File) => void }): JSX.Element {
  function selectFile(input: HTMLInputElement): void {
    const file = input.files?.[0];
    if (file !== undefined) {
      onSelect(file);
    }
  }

  return (
    <label class="button">
      Replace with file
      <input type="file" onChange={(event) => selectFile(event.currentTarget)} />
    </label>
  );
}

/** Offers the value as a file, with a preview if it is an image. */
function DownloadLink({ item }: { item: RawItem }): JSX.Element {
  const { key, value = new Uint8Array(), contentType } = item;
  const fileName = key.slice(key.lastIndexOf("/") + 1);
  const [url, setUrl] = useState<string>();

  useEffect(() => {
    const objectUrl = URL.createObjectURL(new Blob([value], { type: contentType }));
    setUrl(objectUrl);
    return () => URL.revokeObjectURL(objectUrl);
  }, [item]);

  return (
    <p class="small">
      {contentType.startsWith("image/") && <img src={url} alt={`Preview of ${key}`} />}
      <a href={url} download={fileName}>
        Download
      </a>
    </p>
  );
}
