// Renders the "Options" and "Commands" sections of the reference page from `dnd --help`.
import { execFileSync } from "node:child_process";
import process from "node:process";
import { DND_BIN } from "@dnd/harness";
import { codeBlock, inlineCode, joinBlocks, table } from "./markdown.ts";
import { readNotes } from "./notes.ts";

/** The help fits the terminal. One this wide keeps each option on one line. */
const WIDE_TERMINAL =
  "--import=data:text/javascript,Object.assign(process.stdout, { isTTY: true, columns: 1000 })";

/** Matches a line such as `  --profile <preset>  timing (choices: lan, wan; default: lan)`. */
const OPTION_LINE =
  /^ {2}(?<flags>-.*?) {2,}(?<description>.*?)(?: \((?:choices: (?<choices>.*); )?default: (?<defaultValue>.*)\))?$/;

/** Flags of `dnd start` that are not options of a node. */
const COMMAND_LINE_ONLY = /--(verbose|quiet|help)$/;

/** Many commands have these options of `dnd put`, so the page describes them only once. */
const REQUEST_FLAGS = /^--(if-match|if-absent|consistency)\b/;

const EXIT_CODES = [
  ["0", "Success"],
  [
    "1",
    "The key or member was not found, the request was rejected, a check failed, or a node cannot start for now",
  ],
  ["2", "An argument, option, environment variable or file is invalid"],
  ["3", "No node could be reached"],
  ["4", "The request timed out, or the outcome of a write is unknown"],
  ["126, 127", "The command of `dnd lock` is not executable, or does not exist"],
];

interface OptionHelp {
  flags: string;
  description: string;
  choices?: string;
  defaultValue?: string;
}

export function renderOptions(): string {
  const rows = helpOf(["start"])
    .flatMap((line) => parseOption(line) ?? [])
    .filter(({ flags }) => !COMMAND_LINE_ONLY.test(flags))
    .map(renderOption);

  return joinBlocks([
    "## Options",
    "These options configure a node. Each flag has a corresponding environment variable: " +
      "`--data-dir` is `DND_DATA_DIR`, and the seeds of `dnd join` are `DND_SEEDS`, separated by " +
      "commas. Flags take precedence over the environment. `createNode()` takes the options in " +
      "camel case, such as `dataDir`, and has " +
      "[different defaults](embedding.md#a-standalone-node).",
    table(["Option", "Default", "Description"], rows),
  ]);
}

function renderOption({ flags, description, choices, defaultValue }: OptionHelp): string[] {
  const usage =
    choices === undefined ? flags : flags.replace(/<.*>/, `<${choices.replaceAll(", ", "|")}>`);

  return [
    inlineCode(usage),
    defaultValue === undefined ? "" : inlineCode(defaultValue),
    description.charAt(0).toUpperCase() + description.slice(1),
  ];
}

export function renderCommands(): string {
  // `members` has only the options that all client commands share, and `start` has the node
  // options. The page lists both sets once, and omits them from the help of each command.
  const clientOptionLines = helpOf(["members"]).filter((line) => OPTION_LINE.test(line));
  const sharedLines = [...clientOptionLines, ...helpOf(["start"])];
  const sharedFlags = new Set(sharedLines.flatMap((line) => parseOption(line)?.flags ?? []));
  const requestLines = helpOf(["put"]).filter((line) => REQUEST_FLAGS.test(line.trim()));

  return joinBlocks([
    "## Commands",
    "`dnd start` and `dnd join` take the [node options](#options), and `-v` (`--verbose`) or " +
      "`-q` (`--quiet`) to set the log level. Commands that send requests to a node take these " +
      "options:",
    codeBlock(clientOptionLines.join("\n")),
    "Where a command lists one of the following options without a description, it means:",
    codeBlock(requestLines.join("\n")),
    table(["Exit code", "Meaning"], EXIT_CODES),
    ...subcommandsOf(helpOf([])).map((name) => renderCommand([name], sharedFlags, requestLines)),
    readNotes("commands"),
  ]);
}

/** Renders a command, such as `["ring", "set"]`, and its subcommands. */
function renderCommand(
  command: string[],
  sharedFlags: ReadonlySet<string | undefined>,
  requestLines: readonly string[],
): string {
  const lines = helpOf(command);
  const help = lines
    .filter((line) => !sharedFlags.has(parseOption(line)?.flags))
    .map((line) => (requestLines.includes(line) ? `  ${parseOption(line)?.flags}` : line))
    .join("\n")
    // Drop the heading if no option remains under it.
    .replace(/\nOptions:\n(?! {2})/, "")
    .replace(/\n{3,}/g, "\n\n")
    .trim();

  return joinBlocks([
    `### ${inlineCode(`dnd ${command.join(" ")}`)}`,
    codeBlock(help),
    ...subcommandsOf(lines).map((name) =>
      renderCommand([...command, name], sharedFlags, requestLines),
    ),
  ]);
}

function helpOf(command: readonly string[]): string[] {
  const args = [WIDE_TERMINAL, DND_BIN, ...command, "--help"];
  return execFileSync(process.execPath, args, { encoding: "utf8", env: {} }).split("\n");
}

function subcommandsOf(help: readonly string[]): string[] {
  const section = /^Commands:\n(?: {2}.*\n)*/m.exec(help.join("\n"))?.[0] ?? "";
  return section.match(/(?<=^ {2})(?!help )[\w-]+/gm) ?? [];
}

function parseOption(line: string): OptionHelp | undefined {
  return OPTION_LINE.exec(line)?.groups as OptionHelp | undefined;
}
