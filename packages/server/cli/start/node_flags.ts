// Derives the flags and environment variables of `dnd start` and `dnd join` from the options
// schema: the option `serverPort` is the flag `--server-port` and the variable `DND_SERVER_PORT`.
import process from "node:process";
import { type Command, Option } from "commander";
import { type NodeSettings, resolveSettings } from "../../options.ts";
import { describeOptions, type OptionInfo, type OptionName } from "../../options_schema.ts";
import { ExitCode } from "../exit_code.ts";

type OptionValues = Partial<Record<OptionName, unknown>>;

const NODE_OPTIONS = Object.entries(describeOptions()) as [OptionName, OptionInfo][];

/** Options that exclude each other. A flag for one overrides the variable of the other. */
const CONFLICTING_OPTION: Partial<Record<OptionName, OptionName>> = {
  dataDir: "ephemeral",
  ephemeral: "dataDir",
};

const TRUE_VALUES = ["1", "true", "on"];
const FALSE_VALUES = ["0", "false", "off"];

/** Adds a flag for each node option, and `--verbose` and `--quiet`. */
export function addNodeFlags(command: Command): Command {
  for (const [name, info] of NODE_OPTIONS) {
    // Seeds are the arguments of `join`.
    if (name !== "seeds") {
      command.addOption(createFlag(name, info));
    }
  }

  // These set the log level while the command line is parsed, so the last such flag wins.
  return command
    .addOption(new Option("--tls-ca <file>").env("DND_TLS_CA").hideHelp())
    .option("-v, --verbose", "log at debug level, or with -vv at trace level")
    .option("-q, --quiet", "log errors only")
    .on("option:verbose", () => {
      const isDebug = command.getOptionValue("logLevel") === "debug";
      command.setOptionValue("logLevel", isDebug ? "trace" : "debug");
    })
    .on("option:quiet", () => command.setOptionValue("logLevel", "error"))
    .addHelpText(
      "after",
      "\nOptions can also be set in the environment, as in DND_SERVER_PORT=6001.",
    );
}

/**
 * Combines flags, environment variables and defaults, in that order of precedence.
 *
 * @throws {CommanderError} if an option is invalid; the message names its flag or variable
 */
export function resolveNodeSettings(command: Command, seeds: readonly string[]): NodeSettings {
  const flags: OptionValues = {
    ...command.opts<OptionValues>(),
    seeds: seeds.length > 0 ? seeds : undefined,
  };
  const variables = readEnvironment(flags);

  const options: Record<string, unknown> = {};
  for (const [name, info] of NODE_OPTIONS) {
    const value = flags[name] ?? variables[name];
    // A CRLF file that a shell has read would otherwise name another directory or cluster.
    if (typeof value === "string" && value.endsWith("\r")) {
      const source = name in variables ? variableName(name) : flagName(name);
      command.error(`${source} ends in a carriage return. Save its file with LF line endings`, {
        exitCode: ExitCode.usage,
      });
    }
    if (value !== undefined) {
      options[name] = typeof value === "string" ? coerce(value, info) : value;
    }
  }

  // `--tls-ca` belongs to the client commands, and is easily mistaken for `--tls-client-ca`.
  // Silently ignoring it would leave the API open to clients without a certificate.
  if (command.getOptionValue("tlsCa") !== undefined && options["tlsClientCa"] === undefined) {
    const isVariable = command.getOptionValueSource("tlsCa") === "env";
    const [given, expected] = isVariable
      ? ["DND_TLS_CA", "DND_TLS_CLIENT_CA"]
      : ["--tls-ca", "--tls-client-ca"];
    command.error(
      `${given} applies only to client commands. To require client certificates, set ` +
        `${expected}; otherwise remove ${given}`,
      { exitCode: ExitCode.usage },
    );
  }

  try {
    return resolveSettings(options, {
      displayName: (name) => (name in variables ? variableName(name) : flagName(name)),
    });
  } catch (error) {
    return command.error((error as Error).message, { exitCode: ExitCode.usage });
  }
}

/** Returns the options that are set in the environment and not overridden by a flag. */
function readEnvironment(flags: OptionValues): OptionValues {
  const variables: OptionValues = {};

  for (const [name] of NODE_OPTIONS) {
    const text = process.env[variableName(name)];
    const conflicting = CONFLICTING_OPTION[name];
    const hasConflictingFlag = conflicting !== undefined && flags[conflicting] !== undefined;
    if (text !== undefined && flags[name] === undefined && !hasConflictingFlag) {
      variables[name] = text;
    }
  }

  return variables;
}

/** Converts text to the option's type. Unconvertible text is left for the schema to reject. */
function coerce(text: string, { type }: OptionInfo): unknown {
  switch (type) {
    case "string":
      return text;
    case "array":
      return text.split(",");
    case "boolean":
      if (TRUE_VALUES.includes(text)) {
        return true;
      }
      return FALSE_VALUES.includes(text) ? false : text;
    default:
      // A number, or a union of a number and a keyword such as "off".
      return /^\d+(\.\d+)?$/.test(text) ? Number(text) : text;
  }
}

function createFlag(name: OptionName, info: OptionInfo): Option {
  const shortFlag = info.shortFlag === undefined ? "" : `-${info.shortFlag}, `;
  const placeholder = info.placeholder === undefined ? "" : ` <${info.placeholder}>`;
  const option = new Option(shortFlag + flagName(name) + placeholder, flagHelp(info));

  // A list option is given by repeating its flag.
  if (info.type === "array") {
    option.argParser((text: string, previous: string[] = []) => [...previous, text]);
  }
  return option;
}

/**
 * Appends choices and default to the description. They are not declared to Commander, which would
 * make a default indistinguishable from a flag and so hide the environment variable.
 */
function flagHelp(info: OptionInfo): string {
  const notes: string[] = [];
  if (info.enum !== undefined) {
    notes.push(`choices: ${info.enum.join(", ")}`);
  }

  const takesOneValue = info.placeholder !== undefined && info.type !== "array";
  const defaultValue = info.defaultDescription ?? (takesOneValue ? info.default : undefined);
  if (defaultValue !== undefined) {
    notes.push(`default: ${String(defaultValue)}`);
  }

  // Help text is in lower case, like Commander's own. Acronyms keep their capitals.
  const description = info.description.replace(/^[A-Z](?![A-Z])/, (letter) => letter.toLowerCase());
  return notes.length === 0 ? description : `${description} (${notes.join("; ")})`;
}

function flagName(name: OptionName): string {
  return name === "seeds" ? "seeds" : `--${name.replace(/[A-Z]/g, "-$&").toLowerCase()}`;
}

function variableName(name: OptionName): string {
  return `DND_${name.replace(/[A-Z]/g, "_$&").toUpperCase()}`;
}
