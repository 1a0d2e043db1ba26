import process from "node:process";
import {
  type ConsistencyLevel,
  type Increment,
  type Item,
  JSON_TYPE,
  type Page,
  type TouchOptions,
} from "@dnd/api";
import { type Command, InvalidArgumentError, Option } from "commander";
import { keyNotFoundError } from "../../services/errors.ts";
import {
  addClientCommand,
  type ClientFlags,
  consistencyOption,
  createClientFromFlags,
  numberParser,
  parseDurationFlag,
} from "../client_options.ts";
import { ExitCode } from "../exit_code.ts";
import { escapeControls, escapeJson, toEscapedJson } from "../output/escape.ts";
import { formatCount, print, printJson, printNotice } from "../output/output.ts";
import { transaction } from "../transaction.ts";
import { detectContentType, readValue } from "../input/value_input.ts";
import { formatForTerminal, formatJsonWithValue, formatValue } from "../output/values.ts";

/** The largest page that a node returns. */
const PAGE_SIZE = 1000;

interface KeyFlags extends ClientFlags {
  consistency?: ConsistencyLevel;
}

interface WriteFlags extends KeyFlags {
  ifMatch?: string;
  ifAbsent?: boolean;
  /** In milliseconds. */
  ttl?: number;
}

interface ListFlags extends KeyFlags {
  values?: boolean;
  start?: string;
  end?: string;
  reverse?: boolean;
  limit?: number;
}

interface WatchFlags extends ClientFlags {
  initial?: boolean;
}

interface PutFlags extends WriteFlags {
  file?: string;
  type?: string;
}

/** Registers `dnd get`, `put`, `incr`, `patch`, `touch`, `del`, `transaction`, `ls` and `watch`. */
export function register(program: Command): void {
  addClientCommand(program, "get <key>")
    .description("print the value of a key")
    .addOption(consistencyOption())
    .addHelpText("after", "\nExample: dnd get user/1")
    .action(get);

  addConditionalCommand(program, "put <key> [value]")
    .alias("set")
    .summary("store a value under a key")
    .description("store a value under a key; the value - is standard input")
    .option("--file <file>", "read the value from a file")
    .option("--type <type>", "media type (default: detect JSON, text or binary)")
    .option("--ttl <duration>", "time to live, such as 90, 15m, 1h30m or 7d", parseDurationFlag)
    .addOption(consistencyOption())
    .addHelpText("after", `\nExample: dnd put user/1 '{"name": "Jack"}' --ttl 1h`)
    .action(put);

  addConditionalCommand(program, "incr <key>")
    .description("atomically add to a counter, and print the new number")
    .argument("[by]", "the amount to add, which may be negative (default: 1)", parseSafeInteger)
    .option("--by <amount>", "the same as the argument [by]", parseSafeInteger)
    .option("--min <number>", "change nothing, and fail, if the sum is less", parseSafeInteger)
    .option("--max <number>", "change nothing, and fail, if the sum is more", parseSafeInteger)
    .option("--ttl <duration>", "time to live, if this creates the key", parseDurationFlag)
    .addOption(consistencyOption())
    .addHelpText("after", "\nExample: dnd incr stock/42 -3 --min 0")
    .action(increment);

  addConditionalCommand(program, "patch <key> [patch]")
    .summary("atomically apply a JSON Merge Patch, and print the new document")
    .description(
      "atomically apply a JSON Merge Patch, and print the new document; the patch - is standard input",
    )
    .option("--file <file>", "read the patch from a file")
    .option("--ttl <duration>", "a new time to live (default: keep it)", parseDurationFlag)
    .addOption(consistencyOption())
    .addHelpText("after", `\nExample: dnd patch user/1 '{"city": "Oslo", "phone": null}'`)
    .action(patch);

  addConditionalCommand(program, "touch <key>")
    .description("change the time to live of a key, and keep its value")
    .option("--ttl <duration>", "the new time to live (default: never expire)", parseDurationFlag)
    .addOption(consistencyOption())
    .addHelpText("after", "\nExample: dnd touch session/9f2 --ttl 30m")
    .action(touch);

  addConditionalCommand(program, "del <key>")
    .aliases(["delete", "rm"])
    .description("delete a key")
    .addOption(
      new Option("--prefix", "delete every key that starts with <key>").conflicts([
        "ifMatch",
        "ifAbsent",
      ]),
    )
    .addOption(consistencyOption())
    .addHelpText("after", "\nExample: dnd del session/ --prefix")
    .action((key: string, flags: WriteFlags & { prefix?: boolean }) =>
      flags.prefix ? deletePrefix(key, flags) : deleteKey(key, flags),
    );

  addClientCommand(program, "transaction [operations]")
    .summary("apply operations on several keys, all or none")
    .description(
      "apply operations on several keys, all or none, and print their results. They are JSON: the " +
        "body of POST /transaction, or its array ops; - is standard input",
    )
    .option("--file <file>", "read the operations from a file")
    .addOption(consistencyOption("quorum"))
    .addHelpText(
      "after",
      `\nExample: dnd transaction '[{"op": "increment", "key": "alice", "by": -5, "min": 0}, ` +
        `{"op": "increment", "key": "bob", "by": 5}]'`,
    )
    .action(transaction);

  addClientCommand(program, "ls [prefix]")
    .alias("list")
    .description("list keys")
    .option("--values", "also print the values; with --json, in a form that `dnd import` reads")
    .option("--start <key>", "list only this key and greater ones")
    .option("--end <key>", "list only keys that are less than this one")
    .option("--reverse", "list the greatest key first")
    .option("--limit <count>", "stop after this many keys", parseLimit)
    .addOption(consistencyOption())
    .addHelpText("after", "\nExample: dnd ls user/")
    .action(list);

  addClientCommand(program, "watch [prefix]")
    .description("stream changes to keys")
    .option("--initial", "start with the current keys, and repeat them after a reset")
    .addHelpText("after", "\nExample: dnd watch user/")
    .action(watch);
}

/** Adds a write command that accepts preconditions. */
function addConditionalCommand(program: Command, usage: string): Command {
  const ifMatch = "write only if the key has this version (see `dnd get --json`), or any with *";
  return addClientCommand(program, usage)
    .option("--if-match <version>", ifMatch, parseVersion)
    .addOption(
      new Option("--if-absent", "write only if the key does not exist").conflicts("ifMatch"),
    );
}

/**
 * Parses `--if-match`, which may also be an entity tag. An empty value is refused, so that an unset
 * shell variable cannot make a write unconditional.
 */
function parseVersion(text: string): string {
  const version = /^(?:W\/)?"(.*)"$/.exec(text)?.[1] ?? text;
  if (!/^[!#-+\--~]+$/.test(version)) {
    throw new InvalidArgumentError("Expected the version of a key, or *.");
  }
  return version;
}

const parseLimit = numberParser(/^\d+$/, "a number of keys, such as 20");

function toWriteOptions({ ttl, consistency, ifMatch, ifAbsent }: WriteFlags): TouchOptions {
  const options = { ttlMs: ttl, w: consistency };
  if (ifAbsent === true) {
    return { ...options, ifMatch: null };
  }
  return ifMatch === undefined ? options : { ...options, ifMatch };
}

async function get(key: string, flags: KeyFlags): Promise<void> {
  const options = { raw: true, r: flags.consistency };
  const entry = await createClientFromFlags(flags).entry<Uint8Array>(key, options);
  if (entry === undefined) {
    throw keyNotFoundError(key);
  }

  const { value = new Uint8Array(), contentType } = entry;
  if (flags.json) {
    await print(`${formatJsonWithValue(entry, contentType)}\n`);
    return;
  }

  // A pipe receives the exact bytes.
  await print(process.stdout.isTTY ? formatForTerminal(key, { value, contentType }) : value);
}

async function put(key: string, value: string | undefined, flags: PutFlags): Promise<void> {
  const bytes = await readValue(value, flags);
  const result = await createClientFromFlags(flags).put(key, bytes, {
    contentType: flags.type ?? detectContentType(bytes, flags),
    ...toWriteOptions(flags),
  });

  if (flags.json) {
    await printJson(result);
  }
}

async function touch(key: string, flags: WriteFlags): Promise<void> {
  const result = await createClientFromFlags(flags).touch(key, toWriteOptions(flags));

  if (result === undefined) {
    throw keyNotFoundError(key);
  }
  if (flags.json) {
    await printJson(result);
  }
}

async function increment(
  key: string,
  by: number | undefined,
  flags: WriteFlags & Increment,
  command: Command,
): Promise<void> {
  if (by !== undefined && flags.by !== undefined) {
    command.error("Pass either an amount or --by, not both", { exitCode: ExitCode.usage });
  }

  // The client refuses a bound that is present and undefined.
  const { min, max } = flags;
  const bounds = { ...(min !== undefined && { min }), ...(max !== undefined && { max }) };
  const options = { by: by ?? flags.by ?? 1, ...bounds, ...toWriteOptions(flags) };
  const result = await createClientFromFlags(flags).increment(key, options);
  await (flags.json ? printJson(result) : print(`${result.value}\n`));
}

function parseSafeInteger(text: string): number {
  if (!/^[+-]?\d+$/.test(text) || !Number.isSafeInteger(Number(text))) {
    throw new InvalidArgumentError("Expected a safe integer, such as 5 or -1.");
  }
  return Number(text);
}

async function patch(key: string, text: string | undefined, flags: PutFlags): Promise<void> {
  const bytes = await readValue(text, flags);
  const options = { raw: true, ...toWriteOptions(flags) };
  const result = await createClientFromFlags(flags).patch<Uint8Array>(key, bytes, options);

  if (flags.json) {
    await print(`${formatJsonWithValue(result, JSON_TYPE)}\n`);
  } else {
    await print(`${escapeJson(Buffer.from(result.value).toString())}\n`);
  }
}

async function deleteKey(key: string, flags: WriteFlags): Promise<void> {
  const result = await createClientFromFlags(flags).delete(key, toWriteOptions(flags));

  if (flags.json) {
    await printJson(result);
  }
  if (!result.existed) {
    throw keyNotFoundError(key);
  }
}

async function deletePrefix(prefix: string, flags: KeyFlags): Promise<void> {
  // Imported on demand, so that the other commands start sooner.
  const { Progress } = await import("../output/progress.ts");
  const client = createClientFromFlags(flags);
  const progress = new Progress("keys", { printsData: flags.json });
  const deleted = await client
    .deletePrefix(prefix, { w: flags.consistency, onProgress: (count) => progress.update(count) })
    .finally(() => progress.clear());

  if (flags.json) {
    await printJson({ deleted });
  } else {
    await print(`Deleted ${formatCount(deleted, "key")}\n`);
  }
}

/** Prints a table on a terminal, and bare keys to a pipe. */
async function list(prefix: string | undefined, flags: ListFlags): Promise<void> {
  const { values, json, start, end, reverse, limit, consistency: r } = flags;
  const isTable = process.stdout.isTTY && !json && !values;
  if (isTable) {
    await print(formatListRow({ size: "SIZE", modified: "MODIFIED", key: "KEY" }));
  }

  const client = createClientFromFlags(flags);
  const options = { prefix, start, end, reverse, r, values, raw: values };
  // `entries()` would refuse a degraded answer without keys, of which this command warns instead.
  let remaining = limit ?? Infinity;
  let cursor: string | undefined;
  while (remaining > 0) {
    const size = Math.min(remaining, PAGE_SIZE);
    const page: Page<Uint8Array> = await client.list({ ...options, limit: size, cursor });
    for (const listed of page.items) {
      const item = page.degraded === true ? { ...listed, degraded: page.degraded } : listed;
      await print(isTable ? formatTableItem(item) : `${formatItem(item, flags)}\n`);
    }
    cursor = page.cursor;
    remaining = cursor === undefined ? 0 : remaining - page.items.length;
  }
}

function formatItem(item: Item<Uint8Array>, { values, json }: ListFlags): string {
  if (json) {
    return values ? formatJsonWithValue(item, item.contentType) : toEscapedJson(item);
  }
  const key = escapeControls(item.key);
  return values ? `${key}\t${formatValue(item)}` : key;
}

function formatTableItem({ key, size, modifiedAt }: Item): string {
  const modified = new Date(modifiedAt).toISOString();
  return formatListRow({ size: String(size), modified, key: escapeControls(key) });
}

/** The listing is streamed, so its column widths are fixed instead of measured. */
function formatListRow(row: { size: string; modified: string; key: string }): string {
  return `${row.size.padStart(10)}  ${row.modified.padEnd(24)}  ${row.key}\n`;
}

async function watch(prefix: string | undefined, flags: WatchFlags): Promise<void> {
  const client = createClientFromFlags(flags);

  const options = { prefix, initial: flags.initial, values: true, raw: true };
  for await (const change of client.watch<Uint8Array>(options)) {
    if (flags.json && change.type === "put") {
      await print(`${formatJsonWithValue(change, change.contentType)}\n`);
    } else if (flags.json) {
      await printJson(change);
    } else if (change.type === "synced" || (change.type === "reset" && flags.initial === true)) {
      await print(`${change.type}\n`);
    } else if (change.type === "reset") {
      printNotice(`dnd: Some changes may have been missed: ${change.reason}`);
    } else {
      const value = change.type === "put" ? `  ${formatValue(change)}` : "";
      await print(`${change.type.padEnd(6)}  ${escapeControls(change.key)}${value}\n`);
    }
  }
}
