// The controls that change a draft.
import { BINARY_TYPE, JSON_TYPE, TEXT_TYPE } from "@dnd/api";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { formatBytes } from "../shared/format.ts";
import { type Draft, typeOf } from "./draft.ts";
import type { Dispatch } from "./use_editor.ts";

const MIN_ROWS = 6;
const MAX_ROWS = 16;

/** The most that any node can be set to accept. A far larger file would exhaust the memory. */
const MAX_FILE_BYTES = 16 * 2 ** 20;

const COMMON_TYPES = [JSON_TYPE, TEXT_TYPE, BINARY_TYPE];
const COMMON_TTLS = ["5m", "1h", "1d", "7d", "30d", "never"];

const READ_ONLY_NOTES = {
  binary: "This value is binary.",
  "not-utf-8": "This text is not UTF-8, so it is read-only: editing it here would change it.",
  "mixed-line-endings":
    "This text mixes line endings, so it is read-only: editing it here would change them.",
};

interface FieldProps {
  draft: Draft;
  dispatch: Dispatch;
}

/** The text, or the file that replaces it. */
export function ValueField(props: FieldProps & { canWrite: boolean }): JSX.Element {
  const { draft, dispatch, canWrite } = props;
  const { file, body } = draft;

  if (file !== undefined) {
    return (
      <p class="pending-file">
        Save will store {file.name} ({file.contentType}, {formatBytes(file.value.length)}) as the
        value.{" "}
        <button onClick={() => dispatch({ type: "edit", change: { file: undefined } })}>
          Remove file
        </button>
      </p>
    );
  }
  if (body.kind === "read-only") {
    return <p class="muted">{READ_ONLY_NOTES[body.reason]}</p>;
  }

  return (
    <textarea
      aria-label="Value"
      rows={Math.max(MIN_ROWS, body.text.split("\n", MAX_ROWS).length)}
      spellcheck={false}
      readOnly={!canWrite}
      value={body.text}
      onInput={({ currentTarget: { value: text } }) =>
        dispatch({ type: "edit", change: { body: { ...body, text } } })
      }
    />
  );
}

export function FileField({ label, dispatch }: { label: string; dispatch: Dispatch }): JSX.Element {
  const [error, setError] = useState<Error>();

  async function choose(input: HTMLInputElement): Promise<void> {
    const chosen = input.files?.[0];
    // Without this, choosing the same file again would fire no event.
    input.value = "";
    setError(undefined);

    if (chosen !== undefined && chosen.size > MAX_FILE_BYTES) {
      throw new RangeError(`it has ${formatBytes(chosen.size)}, but no value can exceed 16 MiB`);
    }
    if (chosen !== undefined) {
      const value = new Uint8Array(await chosen.arrayBuffer());
      // A browser reports an unknown file type as an empty string.
      const file = { name: chosen.name, value, contentType: chosen.type || BINARY_TYPE };
      dispatch({ type: "edit", change: { file } });
    }
  }

  return (
    <>
      <label class="file">
        {label}
        <input type="file" onChange={(event) => void choose(event.currentTarget).catch(setError)} />
      </label>
      {error && (
        <span class="error" role="alert" ref={reveal}>
          Cannot use the file: {error.message}
        </span>
      )}
    </>
  );
}

function reveal(element: HTMLElement | null): void {
  element?.scrollIntoView({ block: "center" });
}

/** The type of the text. A file and a read-only value keep their own. */
export function TypeField({ draft, dispatch }: FieldProps): JSX.Element {
  return (
    <>
      <input
        aria-label="Type"
        list="common-types"
        placeholder={typeOf(draft)}
        spellcheck={false}
        disabled={draft.file !== undefined || draft.body.kind === "read-only"}
        value={draft.file?.contentType ?? draft.contentType}
        onInput={({ currentTarget: { value: contentType } }) =>
          dispatch({ type: "edit", change: { contentType } })
        }
      />
      <datalist id="common-types">
        {COMMON_TYPES.map((type) => (
          <option key={type} value={type} />
        ))}
      </datalist>
    </>
  );
}

/** @param props.placeholder says what a save does if the field is empty */
export function TtlField(props: FieldProps & { placeholder: string }): JSX.Element {
  const { draft, dispatch, placeholder } = props;

  return (
    <>
      <input
        aria-label="TTL"
        list="common-ttls"
        placeholder={placeholder}
        spellcheck={false}
        value={draft.ttl}
        onInput={({ currentTarget: { value: ttl } }) => dispatch({ type: "edit", change: { ttl } })}
      />
      <datalist id="common-ttls">
        {COMMON_TTLS.map((ttl) => (
          <option key={ttl} value={ttl} />
        ))}
      </datalist>
    </>
  );
}
