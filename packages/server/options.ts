// Turns the options that a user gives into complete, validated settings.
import process from "node:process";
import {
  checkArgument,
  checkOptions,
  type DegradedOptions,
  type DndError,
  invalidArgument,
} from "@dnd/api";
import type { z } from "zod";
import { type OptionName, optionsSchema } from "./options_schema.ts";

const WEB_PORT_OFFSET = 80;
const MAX_PORT = 65_535;

/**
 * Matches a Kubernetes service link, such as `tcp://10.0.0.1:6000`. For a Service named `dnd` or
 * `dnd-redis`, Kubernetes sets `DND_PORT` or `DND_REDIS_PORT` to such a value.
 */
const SERVICE_LINK = /^(tcp|udp|sctp):\/\//;
const SERVICE_LINK_REMEDY =
  ". Kubernetes injects this environment variable for a Service with a matching name. " +
  "Set `enableServiceLinks: false` in the pod's spec, or set the variable yourself";

type OptionsInput = Partial<z.input<typeof optionsSchema>>;

/** Two addresses of this length fit into the metadata that a node gossips. */
const MAX_ADVERTISED_LENGTH = 100;

/** Returns the name under which the user knows an option, such as `--data-dir` for `dataDir`. */
type DisplayName = (name: OptionName) => string;

/** The validated options of a node, with defaults applied. */
export interface NodeSettings extends z.output<typeof optionsSchema> {
  webPort: number | "off";
  serverAddress: string;
  cacheBytes?: number | undefined;
  now?: (() => number) | undefined;
}

/** The subset of pino's logger interface that a node uses. */
export type Logger = Record<
  "trace" | "debug" | "info" | "warn" | "error",
  (fields: object, message?: string) => void
>;

/**
 * The options of `createNode()`: the flags of `dnd start` in camelCase, plus those below.
 * Unlike the command, an embedded node needs either `dataDir` or `ephemeral: true`, picks a free
 * peer port, and by default opens no HTTP port and caches only 32 MiB. `dnd start --help` describes
 * each flag.
 */
export interface NodeOptions extends OptionsInput, DegradedOptions {
  /** Serves the HTTP API. `port` defaults to 0, which picks a free port, and `webPort` to "off". */
  http?: { port?: number; webPort?: number | "off"; address?: string };
  /** The memory for cached records, from 1 MiB. It overrides `cacheSize`. Default: 32 MiB. */
  cacheBytes?: number;
  /** Receives the node's log messages. By default, only degraded answers are logged. */
  logger?: Logger;
  /**
   * Returns how many lines the logger has dropped, for `dnd_log_lines_dropped_total`. Default: 0.
   */
  droppedLogLines?: () => number;
  /**
   * For tests: a clock in Unix milliseconds that the node trusts, however it jumps. By default, the
   * node compares the system clock with those of the other members.
   */
  now?: () => number;
}

/**
 * Validates the options of `createNode()` and applies the defaults of an embedded node.
 *
 * @throws {DndError} `invalid-argument`
 */
export function resolveNodeOptions(nodeOptions: NodeOptions): NodeSettings {
  checkArgument("options of createNode()", nodeOptions, "an object");
  const { http, logger, droppedLogLines, now, cacheBytes, onDegraded, ...options } = nodeOptions;
  checkOptions(
    "createNode()",
    { droppedLogLines, now, cacheBytes, onDegraded },
    {
      droppedLogLines: "a function",
      now: "a function",
      cacheBytes: "a number",
      onDegraded: "a function",
    },
  );
  checkOptions("http", http, { port: "anything", webPort: "anything", address: "anything" });
  if (logger !== undefined && typeof logger?.info !== "function") {
    throw invalidArgument(
      "Invalid logger: expected an object with the methods trace, debug, info, warn and error",
    );
  }

  if (options.dataDir === undefined && (options.ephemeral ?? false) === false) {
    throw invalidArgument(
      "Cannot create a node without knowing where to keep its data. Set dataDir to a directory, " +
        "or set ephemeral: true if the keys may be lost when their nodes stop",
    );
  }

  const httpPort = http === undefined ? "off" : (http.port ?? 0);
  const settings = resolveSettings({
    ...options,
    port: options.port ?? 0,
    serverPort: options.serverPort ?? httpPort,
    webPort: options.webPort ?? http?.webPort ?? "off",
    serverAddress: options.serverAddress ?? http?.address,
  });
  return {
    ...settings,
    ...(cacheBytes !== undefined && { cacheBytes }),
    ...(now !== undefined && { now }),
  };
}

/**
 * Validates options and applies the defaults of the `dnd` command.
 *
 * @throws {DndError} `invalid-argument`, naming the option, its value and what is expected
 */
export function resolveSettings(
  options: OptionsInput,
  { displayName = String }: { displayName?: DisplayName } = {},
): NodeSettings {
  const parsed = parseOptions(options, displayName);
  const settings: NodeSettings = {
    ...parsed,
    serverAddress: parsed.serverAddress ?? parsed.address,
    webPort: parsed.webPort ?? defaultWebPort(parsed.serverPort),
    dataDir: resolveDataDir(parsed, displayName),
  };

  checkDistinctPorts(settings);
  checkAdvertisedLengths(settings, displayName);
  checkTlsFiles(settings, displayName);
  checkRuntimeSupportsEncryption(settings, displayName);
  if (!settings.insecure) {
    checkNetworkExposure(settings, displayName);
  }
  return settings;
}

function parseOptions(options: OptionsInput, displayName: DisplayName) {
  const result = optionsSchema.safeParse(options);
  if (result.success) {
    return result.data;
  }

  const [issue] = result.error.issues;
  if (issue?.code === "unrecognized_keys") {
    throw invalidArgument(`Unknown option: ${issue.keys.join(", ")}`);
  }

  const name = issue?.path[0] as OptionName;
  const isServiceLink = typeof options[name] === "string" && SERVICE_LINK.test(options[name]);
  const reason =
    (issue?.message ?? result.error.message) + (isServiceLink ? SERVICE_LINK_REMEDY : "");
  throw invalidOption(displayName(name), { value: options[name], reason });
}

function defaultWebPort(serverPort: number | "off"): number | "off" {
  if (serverPort === "off" || serverPort === 0) {
    return serverPort;
  }

  const webPort = serverPort + WEB_PORT_OFFSET;
  return webPort <= MAX_PORT ? webPort : 0;
}

/** Returns the data directory, or undefined for an ephemeral node. */
function resolveDataDir(
  { dataDir, ephemeral, port }: Pick<NodeSettings, "dataDir" | "ephemeral" | "port">,
  displayName: DisplayName,
): string | undefined {
  if (ephemeral && dataDir !== undefined) {
    throw invalidOption(displayName("dataDir"), {
      value: dataDir,
      reason: `it cannot be combined with ${displayName("ephemeral")}`,
    });
  }
  if (ephemeral || dataDir !== undefined) {
    return dataDir;
  }

  if (port === 0) {
    throw invalidOption(displayName("port"), {
      value: port,
      reason:
        "the default data directory is named after a fixed port. " +
        `Set ${displayName("dataDir")} or ${displayName("ephemeral")}`,
    });
  }
  return `.dnd/${port}`;
}

function checkDistinctPorts(settings: NodeSettings): void {
  const { port, serverPort, webPort, redisPort, redisClusterPort } = settings;
  const ports = [port, serverPort, webPort, redisPort, redisClusterPort];
  const fixedPorts = ports.filter((value) => value !== "off" && value !== 0);

  if (new Set(fixedPorts).size < fixedPorts.length) {
    throw invalidArgument(
      `The peer port (${port}), server port (${serverPort}), web port (${webPort}), ` +
        `Redis port (${redisPort}) and Redis Cluster port (${redisClusterPort}) must be different`,
    );
  }
}

function checkAdvertisedLengths(settings: NodeSettings, displayName: DisplayName): void {
  for (const name of ["advertise", "redisClusterAdvertise"] as const) {
    const value = settings[name] ?? "";
    if (settings.redisClusterPort !== "off" && value.length > MAX_ADVERTISED_LENGTH) {
      const limit = `at most ${MAX_ADVERTISED_LENGTH} characters`;
      const reason = `with ${displayName("redisClusterPort")}, expected ${limit}`;
      throw invalidOption(displayName(name), { value, reason });
    }
  }
}

function checkTlsFiles(
  { tlsCert, tlsKey, tlsClientCa }: NodeSettings,
  displayName: DisplayName,
): void {
  const certAndKey = `${displayName("tlsCert")} and ${displayName("tlsKey")}`;

  if ((tlsCert === undefined) !== (tlsKey === undefined)) {
    throw invalidArgument(`${certAndKey} must be set together`);
  }
  if (tlsClientCa !== undefined && tlsCert === undefined) {
    throw invalidArgument(`${displayName("tlsClientCa")} requires ${certAndKey}`);
  }
}

/** On Deno and Bun, an encrypted node would start, and then fail every peer RPC. */
function checkRuntimeSupportsEncryption({ keyFile }: NodeSettings, displayName: DisplayName): void {
  const runtime = ["Deno", "Bun"].find((name) => name.toLowerCase() in process.versions);

  if (keyFile !== undefined && runtime !== undefined) {
    throw invalidArgument(
      `Cannot use ${displayName("keyFile")} on ${runtime}: encryption between nodes needs TLS ` +
        `with pre-shared keys, which ${runtime} does not support. Run this node on Node.js`,
    );
  }
}

/** Requires encryption or authentication on every port that other machines can reach. */
function checkNetworkExposure(settings: NodeSettings, displayName: DisplayName): void {
  const { address, serverAddress, keyFile, tokenFile, tlsClientCa } = settings;
  const override = `or accept the risk with ${displayName("insecure")}`;

  if (!isLoopback(address) && keyFile === undefined) {
    // The container image sets the address, so the error must not present that as the mistake.
    throw invalidArgument(
      `Cannot listen on ${JSON.stringify(address)} without a key: anyone on the network could ` +
        `join the cluster. Set ${displayName("keyFile")}, ${override}`,
    );
  }

  const clientPorts = [
    settings.serverPort,
    settings.webPort,
    settings.redisPort,
    settings.redisClusterPort,
  ];
  const servesClients = clientPorts.some((port) => port !== "off");
  const authenticatesClients = tokenFile !== undefined || tlsClientCa !== undefined;
  if (servesClients && !isLoopback(serverAddress) && !authenticatesClients) {
    throw invalidArgument(
      `Cannot serve clients on ${JSON.stringify(serverAddress)} without authentication: ` +
        "anyone on the network could read and write data. " +
        `Set ${displayName("tokenFile")} or ${displayName("tlsClientCa")}, ${override}`,
    );
  }
}

export function isLoopback(address: string): boolean {
  return address.startsWith("127.") || address === "::1";
}

function invalidOption(
  name: string,
  { value, reason }: { value: unknown; reason: string },
): DndError {
  return invalidArgument(`Invalid ${name} ${JSON.stringify(value)}: ${reason}`);
}
