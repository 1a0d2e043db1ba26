// The options shared by every command that sends requests to a running node.
import process from "node:process";
import {
  DEFAULT_TIMEOUT_MS,
  type DegradedAnswer,
  invalidArgument,
  LEVEL_NAMES,
  parseDuration,
} from "@dnd/api";
import { type Client, type ClientOptions, createClient } from "@dnd/client";
import { type Command, InvalidArgumentError, Option } from "commander";
import { bracketIpv6, loopbackAddress } from "../addresses.ts";
import { printWarning } from "./output/output.ts";
import { readTextFile } from "./input/text_input.ts";

const DEFAULT_URLS = [`http://${bracketIpv6(loopbackAddress())}:6080`];

const DEGRADED_WARNINGS = {
  read: "The answer is degraded: no majority of the replicas was reachable, so it may be stale",
  write:
    "The write is degraded: no majority of the replicas was reachable, so other nodes may not " +
    "show it yet",
};

/** The parsed values of the options that {@linkcode addClientCommand} declares. */
export interface ClientFlags {
  url: string[];
  token?: string;
  /** In milliseconds. */
  timeout?: number;
  tlsCa?: string;
  tlsCert?: string;
  tlsKey?: string;
  json?: boolean;
}

/**
 * Adds a subcommand that accepts the connection options and `--json`.
 *
 * @param usage the command's name and arguments, such as `get <key>`
 */
export function addClientCommand(
  parent: Command,
  usage: string,
  { defaultTimeoutMs = DEFAULT_TIMEOUT_MS } = {},
): Command {
  return parent
    .command(usage)
    .addOption(
      new Option(
        "--url <urls>",
        "HTTP address of a node, or several for failover, separated by commas",
      )
        .env("DND_URL")
        .default(DEFAULT_URLS, DEFAULT_URLS.join())
        .argParser(collectUrls),
    )
    .addOption(
      new Option("--token <token>", "API token; the variable keeps it out of the process list").env(
        "DND_TOKEN",
      ),
    )
    .option(
      "--timeout <duration>",
      `time limit of each request, such as 30s (default: ${defaultTimeoutMs / 1000}s)`,
      parseDurationFlag,
    )
    .addOption(new Option("--tls-ca <file>", "CA certificate to trust").env("DND_TLS_CA"))
    .addOption(new Option("--tls-cert <file>", "client certificate").env("DND_TLS_CERT"))
    .addOption(new Option("--tls-key <file>", "client private key").env("DND_TLS_KEY"))
    .option("--json", "print machine-readable JSON");
}

/** Returns the values of `--url`. An address without a scheme means HTTP. */
export function toUrls(flags: ClientFlags): string[] {
  return flags.url.map((url) => (url.includes("://") ? url : `http://${url}`));
}

/** Creates a client for the nodes at `--url`. */
export function createClientFromFlags(flags: ClientFlags): Client {
  return createClient(toClientOptions(flags));
}

export function toClientOptions(flags: ClientFlags): ClientOptions {
  return {
    urls: toUrls(flags),
    inOrder: true,
    token: flags.token,
    timeoutMs: flags.timeout,
    ca: readOptionalFile(flags.tlsCa),
    cert: readOptionalFile(flags.tlsCert),
    key: readOptionalFile(flags.tlsKey),
    onDegraded: createDegradedWarner(flags),
  };
}

/**
 * Warns once for a command, however many pages it lists, but each time that a watch starts over.
 *
 * On a terminal, the warning would land among the lines of `--json`, which say `degraded`
 * themselves. There it is printed only if the command ends without any such line.
 */
function createDegradedWarner({ json }: ClientFlags): (answer: DegradedAnswer) => void {
  let hasWarned = false;
  return ({ op }) => {
    const warning = DEGRADED_WARNINGS[op === "put" || op === "delete" ? "write" : "read"];
    if (json && process.stdout.isTTY) {
      if (!hasWarned) {
        process.once("exit", () => process.stdout.bytesWritten === 0 && printWarning({ warning }));
      }
    } else if (!hasWarned || op === "watch") {
      printWarning({ warning });
    }
    hasWarned = true;
  };
}

/** Parses the value of a duration option into milliseconds. A bare number means seconds. */
export function parseDurationFlag(text: string): number {
  const durationMs = parseDuration(text);
  if (durationMs === undefined) {
    throw new InvalidArgumentError(
      "Expected a positive duration up to 99999d, such as 90, 500ms, 15m, 1h30m or 7d.",
    );
  }
  return durationMs;
}

/** Creates `--consistency`, which sets `r` for a read and `w` for a write. */
export function consistencyOption(defaultText = "the node's, usually prefer-quorum"): Option {
  const description = `replicas to wait for: one, prefer-quorum, quorum, all or a number (default: ${defaultText})`;
  const expected = `${LEVEL_NAMES.join(", ")} or a positive integer`;
  const parse = numberParser(/^[1-9]\d*$/, expected, LEVEL_NAMES);
  return new Option("--consistency <level>", description).argParser(parse);
}

/** Collects the values of `--url`, which may be repeated. They replace the default. */
function collectUrls(text: string, previous: string[]): string[] {
  const urls = text.split(",").map((url) => url.trim());
  return previous === DEFAULT_URLS ? urls : [...previous, ...urls];
}

/** Returns the parser of a flag whose value is a number that matches `pattern`, or a keyword. */
export function numberParser<Keyword extends string = never>(
  pattern: RegExp,
  expected: string,
  keywords: readonly Keyword[] = [],
): (text: string) => number | Keyword {
  return (text) => {
    const keyword = keywords.find((each) => each === text);
    if (keyword === undefined && !pattern.test(text)) {
      throw new InvalidArgumentError(`Expected ${expected}.`);
    }
    return keyword ?? Number(text);
  };
}

export function readOptionalFile(path: string | undefined): string | undefined {
  const text = path === undefined ? undefined : readTextFile(path);
  // An empty list of authorities would mean those of the system.
  if (text?.trim() === "") {
    throw invalidArgument(
      `The file ${path} is empty: expected a certificate or a key in PEM format`,
    );
  }
  return text;
}
