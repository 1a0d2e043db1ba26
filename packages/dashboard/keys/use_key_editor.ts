// The state of the key editor. It uses optimistic concurrency control: every write is conditional
// on the version that the editor shows, and a conflict asks the user before overwriting.
import { isJsonType, isTextType } from "@dnd/api";
import { type Client, DndError, type Item, type KeyDiagnostics } from "@dnd/client";
import { useEffect, useMemo, useState } from "preact/hooks";
import { usePolling } from "../shared/polling.ts";
import { compactJson, formatJson } from "./format_json.ts";

const CONFLICT_MESSAGE = "Another client has modified this key.";

/** An item whose value is the stored bytes. */
export type RawItem = Item<Uint8Array<ArrayBuffer>>;

/** A destructive action that waits for the user's approval. */
export interface Confirmation {
  message: string;
  confirmLabel: string;
  onConfirm: () => void;
}

export interface KeyEditorState {
  /** Undefined until the first load completes, and if the key is absent. */
  item: RawItem | undefined;
  isLoaded: boolean;
  /** The key's version on each replica. Undefined until the first poll completes. */
  diagnostics: KeyDiagnostics | undefined;
  /** The content of the text area. */
  draft: string;
  hasUnsavedChanges: boolean;
  errorMessage: string | undefined;
  confirmation: Confirmation | undefined;
  setDraft: (draft: string) => void;
  /** Discards the draft and any pending confirmation, and loads the key again. */
  reload: () => void;
  save: () => void;
  replaceWithFile: (file: File) => void;
  /** Sets the TTL, or removes it if `ttlMs` is undefined. */
  setTtl: (ttlMs: number | undefined) => void;
  /** Asks for confirmation, then deletes the key. */
  requestDelete: () => void;
}

type Write = (precondition: { ifMatch?: string }) => Promise<unknown>;

/** Loads a key, keeps it up to date while it has no unsaved changes, and provides the writes. */
export function useKeyEditor(client: Client, key: string): KeyEditorState {
  const [item, setItem] = useState<RawItem>();
  const [isLoaded, setIsLoaded] = useState(false);
  const [draft, setDraft] = useState("");
  const [errorMessage, setErrorMessage] = useState<string>();
  const [confirmation, setConfirmation] = useState<Confirmation>();
  const { value: diagnostics } = usePolling(() => client.explain(key));

  const storedText = useMemo(() => toEditableText(item), [item]);
  const hasUnsavedChanges = draft !== storedText;

  /** Runs a user action and displays its error, if any. */
  function run(action: () => Promise<void>): void {
    setErrorMessage(undefined);
    setConfirmation(undefined);
    action().catch((error: Error) => setErrorMessage(error.message));
  }

  async function load(): Promise<void> {
    const loaded = await client.entry<Uint8Array<ArrayBuffer>>(key, { raw: true });
    setItem(loaded);
    setDraft(toEditableText(loaded));
    setIsLoaded(true);
    setErrorMessage(undefined);
  }

  async function overwrite(write: Write): Promise<void> {
    await write({});
    await load();
  }

  async function writeIfUnchanged(write: Write): Promise<void> {
    try {
      await write({ ifMatch: item?.version });
    } catch (error) {
      if (!(error instanceof DndError && error.code === "precondition-failed")) {
        throw error;
      }

      setConfirmation({
        message: CONFLICT_MESSAGE,
        confirmLabel: "Overwrite",
        onConfirm: () => run(() => overwrite(write)),
      });
      return;
    }

    await load();
  }

  /**
   * Replaces the value, and has the node keep the expiry time. A TTL computed here would depend on
   * the browser's clock, and would undo a renewal by another client.
   */
  function put(value: string | Uint8Array, contentType: string | undefined): Promise<void> {
    return writeIfUnchanged(async ({ ifMatch }) => {
      // Use `put` unless there is an expiry time to keep, because `update` always needs a majority.
      // Without a precondition, the replaced value may be newer than the one that the editor shows.
      const replaced = ifMatch === undefined ? await client.entry(key, { raw: true }) : item;
      if (replaced?.expiresAt === undefined) {
        return client.put(key, value, { ifMatch, contentType });
      }

      // Unlike `put`, `update` keeps the expiry time. It takes no precondition, but it calls this
      // function again if the key changes before the write, so a check in here is as good as one.
      const replace = async () => {
        if (
          ifMatch !== undefined &&
          ifMatch !== (await client.entry(key, { raw: true }))?.version
        ) {
          throw new DndError("precondition-failed", CONFLICT_MESSAGE);
        }
        return value;
      };
      return client.update(key, replace, { raw: true, contentType });
    });
  }

  const latestVersion = diagnostics?.etag?.slice(1, -1);
  // An expired value keeps its version, so comparing versions alone would miss the expiry.
  const isDeleted = diagnostics?.versions.some(
    ({ etag, deleted }) => deleted === true && etag === diagnostics.etag,
  );

  useEffect(() => {
    const hasNewerVersion =
      latestVersion !== undefined && (item === undefined || latestVersion > item.version);
    const isOutdated = hasNewerVersion || (isDeleted === true && item !== undefined);
    if (isLoaded && !isOutdated) {
      return;
    }

    if (hasUnsavedChanges) {
      setErrorMessage(`${CONFLICT_MESSAGE} Saving will ask for confirmation.`);
    } else {
      run(load);
    }
  }, [latestVersion, isDeleted]);

  return {
    item,
    isLoaded,
    diagnostics,
    draft,
    hasUnsavedChanges,
    errorMessage,
    confirmation,
    setDraft,
    reload: () => run(load),

    save() {
      const isJson = item !== undefined && isJsonType(item.contentType);
      run(() => put(isJson ? compactJson(draft) : draft, item?.contentType));
    },

    replaceWithFile(file) {
      // A browser reports an unknown file type as an empty string.
      const contentType = file.type === "" ? "application/octet-stream" : file.type;
      run(async () => put(new Uint8Array(await file.arrayBuffer()), contentType));
    },

    setTtl(ttlMs) {
      const touch: Write = (precondition) => client.touch(key, { ...precondition, ttlMs });
      run(() => writeIfUnchanged(touch));
    },

    requestDelete() {
      const deleteKey: Write = (precondition) => client.delete(key, precondition);
      setConfirmation({
        message: `Permanently delete ${key}?`,
        confirmLabel: "Delete key",
        onConfirm: () => run(() => writeIfUnchanged(deleteKey)),
      });
    },
  };
}

/** Returns indented JSON or plain text. Binary and absent values have no editable text. */
function toEditableText(item: RawItem | undefined): string {
  if (item === undefined) {
    return "";
  }
  if (isJsonType(item.contentType)) {
    return formatJson(new TextDecoder().decode(item.value));
  }
  if (isTextType(item.contentType)) {
    // `ignoreBOM` keeps a byte order mark in the text, so that saving does not remove it.
    return new TextDecoder("utf-8", { ignoreBOM: true }).decode(item.value);
  }

  return "";
}
