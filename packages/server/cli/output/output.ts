import { once } from "node:events";
import process from "node:process";
import { styleText } from "node:util";
import wrapAnsi from "wrap-ansi";
import { escapeControls, toEscapedJson } from "./escape.ts";
import { ExitCode } from "../exit_code.ts";
import { COLUMN_GAP, formatTable } from "./table.ts";

const LINE_WIDTH = 80;

/** A table cell. `null` and `undefined` mean "unknown" and are printed as a dash. */
export type Cell = string | number | null | undefined;

/** Cells that state a member's or a check's health are coloured on a terminal. */
const HEALTH_COLORS = [
  { color: "green", pattern: /^(alive|ok|healthy)$/ },
  { color: "yellow", pattern: /^(suspect|stopped|alive, stalled|degraded \(.*)$/ },
  { color: "red", pattern: /^(dead|FAIL|not ready|unavailable \(.*)$/ },
] as const;

/**
 * Whether `print` has added its error listener to standard output. The listener count cannot show
 * that, because a worker thread or a preloaded module adds listeners too.
 */
let isHandlingErrors = false;

/**
 * Writes to standard output without escaping anything, and waits if the reader is slow.
 *
 * If the reader closes the pipe, as `head` does, the process exits successfully. With
 * `failOnClosedPipe` it fails instead, for output that is useless unless it is complete.
 */
export async function print(
  chunk: string | Uint8Array,
  { failOnClosedPipe = false } = {},
): Promise<void> {
  if (!isHandlingErrors) {
    isHandlingErrors = true;
    process.stdout.prependListener("error", (error: NodeJS.ErrnoException) => {
      if (error.code === "EPIPE" && !failOnClosedPipe) {
        process.exit(ExitCode.success);
      }
      process.stderr.write(`dnd: Cannot write to standard output: ${error.message}\n`);
      process.exit(ExitCode.failure);
    });
  }

  if (!process.stdout.write(chunk)) {
    await once(process.stdout, "drain");
  }
}

/** Prints a text as one line. */
export async function printLine(text: string): Promise<void> {
  await print(`${escapeControls(text)}\n`);
}

/** Prints a value as one line of JSON. */
export async function printJson(value: unknown): Promise<void> {
  await print(`${toEscapedJson(value)}\n`);
}

/** Prints rows as left-aligned columns under a header. Each row stays on one line. */
export async function printTable(
  header: readonly string[],
  rows: readonly (readonly Cell[])[],
): Promise<void> {
  const titles = header.map((title) => style("bold", title));
  await print(`${formatTable([titles, ...rows.map((row) => row.map(formatCell))])}\n`);
}

/** Prints rows of short labels that end with a text, which is wrapped at spaces. */
export async function printLabelled(rows: readonly (readonly string[])[]): Promise<void> {
  const indents = rows.map((row) => row.with(-1, "").join(COLUMN_GAP).length);
  const textWidth = LINE_WIDTH - Math.max(...indents);
  const wrapped = rows.map((row) => row.map((cell) => wrapAnsi(formatCell(cell), textWidth)));
  await print(`${formatTable(wrapped)}\n`);
}

/** Prints each label beside its values, one below the other. */
export async function printFields(
  fields: readonly (readonly [label: string, ...values: string[]])[],
): Promise<void> {
  const rows = fields.flatMap(([label, ...values]) =>
    values.map((value, index) => [index === 0 ? label : "", value]),
  );
  await printLabelled(rows);
}

/** Prints a text, wrapped at spaces. */
export async function printParagraph(text: string): Promise<void> {
  await print(`${wrapAnsi(escapeControls(text), LINE_WIDTH)}\n`);
}

/** Formats a number with its noun: `1 key`, `2 keys`. */
export function formatCount(count: number, singular: string, plural = `${singular}s`): string {
  return `${count} ${count === 1 ? singular : plural}`;
}

function formatCell(cell: Cell): string {
  const text = escapeControls(String(cell ?? "-"));
  const match = HEALTH_COLORS.find(({ pattern }) => pattern.test(text));
  return match === undefined ? text : style(match.color, text);
}

/** Applies a style only if standard output is a terminal that supports it. */
function style(format: Parameters<typeof styleText>[0], text: string): string {
  return styleText(format, text, { stream: process.stdout });
}

/** Prints the warning of a result, if it has one, to standard error. */
export function printWarning({ warning }: { warning?: string | undefined }): void {
  if (warning !== undefined) {
    printNotice(`dnd: Warning: ${warning}`);
  }
}

/** Prints one line to standard error. */
export function printNotice(text: string): void {
  process.stderr.write(`${escapeControls(text)}\n`);
}
