import { readFileSync } from "node:fs";
import process from "node:process";
import { buffer } from "node:stream/consumers";
import {
  type ConsistencyLevel,
  type Increment,
  type Item,
  readEtag,
  textToBytes,
  type TouchOptions,
} from "@dnd/api";
import { type Command, InvalidArgumentError, Option } from "commander";
import { keyNotFoundError } from "../../services/errors.ts";
import {
  addClientCommand,
  type ClientFlags,
  consistencyOption,
  createClientFromFlags,
  parseDurationFlag,
} from "../client_options.ts";
import { ExitCode } from "../exit_code.ts";
import { escapeControls, escapeJson, escapeLines } from "../escape.ts";
import { formatCount, print, printJson, printNotice } from "../output.ts";
import { Progress } from "../progress.ts";
import { detectContentType, previewValue, storedValueToJson, valueToJson } from "../values.ts";

interface KeyFlags extends ClientFlags {
  consistency?: ConsistencyLevel;
}

interface WriteFlags extends KeyFlags {
  ifMatch?: string;
  ifAbsent?: boolean;
  /** In milliseconds. */
  ttl?: number;
}

interface PutFlags extends WriteFlags {
  file?: string;
  type?: string;
}

/** Registers `dnd get`, `put`, `incr`, `patch`, `touch`, `del`, `ls` and `watch`. */
export function register(program: Command): void {
  addClientCommand(program, "get <key>")
    .description("print the value of a key")
    .addOption(consistencyOption())
    .addHelpText("after", "\nExample: dnd get user/1")
    .action(get);

  addConditionalCommand(program, "put <key> [value]")
    .alias("set")
    .description("store a value under a key")
    .option("--file <file>", "read the value from a file (default: standard input)")
    .option("--type <type>", "media type (default: detect JSON, text or binary)")
    .option("--ttl <duration>", "time to live, such as 90, 15m, 2h or 7d", parseDurationFlag)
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
    .description("atomically apply a JSON Merge Patch, and print the new document")
    .option("--file <file>", "read the patch from a file (default: standard input)")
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

  addClientCommand(program, "ls [prefix]")
    .alias("list")
    .description("list keys")
    .option("--values", "also print the values; with --json, in a form that `dnd import` reads")
    .addOption(consistencyOption("one"))
    .addHelpText("after", "\nExample: dnd ls user/")
    .action(list);

  addClientCommand(program, "watch [prefix]")
    .description("stream changes to keys")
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

function toWriteOptions({ ttl, consistency, ifMatch, ifAbsent }: WriteFlags): TouchOptions {
  return { ttlMs: ttl, w: consistency, ifMatch, ifNoneMatch: ifAbsent === true ? "*" : undefined };
}

async function get(key: string, flags: KeyFlags): Promise<void> {
  const entry = await createClientFromFlags(flags).entry<Uint8Array>(key, {
    raw: true,
    r: flags.consistency,
  });
  if (entry === undefined) {
    throw keyNotFoundError(key);
  }

  const { value = new Uint8Array(), contentType } = entry;
  if (flags.json) {
    await printJson({ ...entry, ...storedValueToJson(value, contentType) });
    return;
  }

  // A pipe receives the exact bytes. A terminal would obey the control characters among them.
  if (!process.stdout.isTTY) {
    await print(value);
    return;
  }
  const text = Buffer.from(value).toString();
  await print(`${escapeLines(text)}\n`);
}

async function put(
  key: string,
  value: string | undefined,
  flags: PutFlags,
  command: Command,
): Promise<void> {
  const bytes = await readValue(value, command);
  const result = await createClientFromFlags(flags).put(key, bytes, {
    contentType: flags.type ?? detectContentType(bytes),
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

  const options = { by: by ?? flags.by, min: flags.min, max: flags.max, ...toWriteOptions(flags) };
  const result = await createClientFromFlags(flags).increment(key, options);
  await (flags.json ? printJson(result) : print(`${result.value}\n`));
}

function parseSafeInteger(text: string): number {
  if (!/^[+-]?\d+$/.test(text) || !Number.isSafeInteger(Number(text))) {
    throw new InvalidArgumentError("Expected a safe integer, such as 5 or -1.");
  }
  return Number(text);
}

async function patch(
  key: string,
  text: string | undefined,
  flags: PutFlags,
  command: Command,
): Promise<void> {
  const bytes = await readValue(text, command);
  const options = { raw: true, ...toWriteOptions(flags) };
  const result = await createClientFromFlags(flags).patch<Uint8Array>(key, bytes, options);

  if (flags.json) {
    await printJson({ ...result, ...storedValueToJson(result.value, "application/json") });
  } else {
    await print(`${escapeJson(Buffer.from(result.value).toString())}\n`);
  }
}

async function readValue(argument: string | undefined, command: Command): Promise<Uint8Array> {
  const { file } = command.opts<PutFlags>();
  if (argument !== undefined && file !== undefined) {
    command.error("Pass either a value or --file, not both", { exitCode: ExitCode.usage });
  }

  if (file !== undefined) {
    return readFileSync(file);
  }
  if (argument === undefined || argument === "-") {
    return buffer(process.stdin);
  }
  return Buffer.from(argument);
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
  const progress = new Progress("keys");
  const deleted = await createClientFromFlags(flags)
    .deletePrefix(prefix, { w: flags.consistency, onProgress: (count) => progress.update(count) })
    .finally(() => progress.clear());

  if (flags.json) {
    await printJson({ deleted });
  } else {
    await print(`Deleted ${formatCount(deleted, "key")}\n`);
  }
}

/** Prints a table on a terminal, and bare keys to a pipe. */
async function list(
  prefix: string | undefined,
  flags: KeyFlags & { values?: boolean },
): Promise<void> {
  if (flags.values) {
    return listValues(prefix, flags);
  }

  const isTable = process.stdout.isTTY && !flags.json;
  if (isTable) {
    await print(formatListRow({ size: "SIZE", modified: "MODIFIED", key: "KEY" }));
  }

  const entries = createClientFromFlags(flags).entries({ prefix, r: flags.consistency });
  for await (const entry of entries) {
    const key = escapeControls(entry.key);
    if (flags.json) {
      await printJson(entry);
    } else if (isTable) {
      const modified = new Date(entry.modifiedAt).toISOString();
      await print(formatListRow({ size: String(entry.size), modified, key }));
    } else {
      await print(`${key}\n`);
    }
  }
}

/** Prints each key and its value on one line. It reads an export, which has the exact bytes. */
async function listValues(prefix: string | undefined, flags: KeyFlags): Promise<void> {
  const { consistency: r = "one" } = flags;
  const { versionTime } = await import("@dnd/store/replica");

  for await (const line of createClientFromFlags(flags).export({ prefix, r })) {
    const { key, contentType, expires } = line;
    const bytes = textToBytes(line);
    const version = readEtag(line.etag);
    const item: Item = {
      key,
      version,
      contentType,
      size: bytes.length,
      modifiedAt: Math.floor(versionTime(version)),
      expiresAt: expires === undefined ? undefined : Date.parse(expires),
    };

    const json = storedValueToJson(bytes, contentType);
    const preview = previewValue(json.encoding === "base64" ? bytes : json.value);
    await (flags.json
      ? printJson({ ...item, ...json })
      : print(`${escapeControls(key)}\t${preview}\n`));
  }
}

/** The listing is streamed, so its column widths are fixed instead of measured. */
function formatListRow(row: { size: string; modified: string; key: string }): string {
  return `${row.size.padStart(10)}  ${row.modified.padEnd(24)}  ${row.key}\n`;
}

async function watch(prefix: string | undefined, flags: ClientFlags): Promise<void> {
  for await (const change of createClientFromFlags(flags).watch({ prefix, values: true })) {
    if (flags.json) {
      await printJson(change.type === "put" ? { ...change, ...valueToJson(change.value) } : change);
    } else if (change.type === "reset") {
      printNotice(`dnd: Some changes may have been missed: ${change.reason}`);
    } else {
      const value = change.type === "put" ? `  ${previewValue(change.value)}` : "";
      await print(`${change.type.padEnd(6)}  ${escapeControls(change.key)}${value}\n`);
    }
  }
}
