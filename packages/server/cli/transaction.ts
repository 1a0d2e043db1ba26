// `dnd transaction`. Its JSON goes to the node as text, and its results are printed from text, so
// that no number is rounded or respelled on the way.
import {
  type BytesAsText,
  type ConsistencyLevel,
  decodeText,
  DndError,
  findJsonError,
  JSON_TYPE,
  textToBytes,
  type WireOperation,
  type WireResult,
} from "@dnd/api";
import { postTransaction } from "@dnd/client";
import { findSourceTexts } from "../http/routes/source_texts.ts";
import { type ClientFlags, toClientOptions } from "./client_options.ts";
import { escapeControls, escapeJson } from "./output/escape.ts";
import { print } from "./output/output.ts";
import { readValue } from "./input/value_input.ts";
import { formatValue } from "./output/values.ts";

interface TransactionFlags extends ClientFlags {
  consistency?: ConsistencyLevel;
  file?: string;
}

/** Prints a line for each operation, or with `--json` the response of `POST /transaction`. */
export async function transaction(
  argument: string | undefined,
  flags: TransactionFlags,
): Promise<void> {
  const text = decodeText(await readValue(argument, flags), "The transaction");
  // Check the text before it is wrapped, so that an error's position is that in the user's input.
  const syntaxError = findJsonError(text);
  if (syntaxError !== undefined) {
    throw new DndError("invalid-json", `Invalid JSON: ${syntaxError}`);
  }

  const body = text.trimStart().startsWith("[") ? `{"ops":${text}}` : text;
  const response = await postTransaction(toClientOptions(flags), body, { w: flags.consistency });

  await print(flags.json ? `${escapeJson(response)}\n` : formatResults(body, response));
}

function formatResults(body: string, response: string): string {
  const { ops } = JSON.parse(body) as { ops: WireOperation[] };
  const { results } = JSON.parse(response) as { results: WireResult[] };
  const sourceTexts = findSourceTexts(response);

  const lines = ops.map(({ op, key }, index) => {
    const result = results[index] as WireResult;
    const head = `${result.status}  ${op.padEnd("increment".length)}  ${escapeControls(key)}`;
    if (result.value === undefined) {
      return `${head}\n`;
    }

    const value =
      result.encoding === "json"
        ? Buffer.from(sourceTexts.get(index) ?? JSON.stringify(result.value))
        : textToBytes(result as BytesAsText);
    return `${head}  ${formatValue({ value, contentType: result.contentType ?? JSON_TYPE })}\n`;
  });
  return lines.join("");
}
