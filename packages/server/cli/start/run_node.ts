// Runs a node as the whole process: logging, signal handling, the ready line and the exit code.
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { reachableAddress } from "../../addresses.ts";
import type { DndNode } from "../../node/dnd_node.ts";
import type { Logger, NodeSettings } from "../../options.ts";
import { escapeLines } from "../output/escape.ts";
import { ExitCode, exitCodeOfNode } from "../exit_code.ts";
import { createLogFormat } from "./log_format.ts";
import { LogOutput } from "./log_output.ts";

/** SIGQUIT is included because its default action dumps core, with the secrets in it. */
const SHUTDOWN_SIGNALS = ["SIGTERM", "SIGINT", "SIGQUIT"] as const;

/** LevelDB creates its files with whatever mode the umask leaves. */
const PRIVATE_UMASK = 0o077;

/**
 * Signals within this window count as one. A terminal sends Ctrl-C to the whole process group, and
 * a parent process such as npm may forward it as well.
 */
const DUPLICATE_SIGNAL_WINDOW_MS = 1000;

/**
 * The process exits after this long even if the node has not finished shutting down. It must exceed
 * the sum of the steps' own limits: 10.5 s to finish client requests, 4 s to withdraw from
 * partitions, 2 s to deliver hints, and up to 2.5 s to announce the shutdown.
 */
const SHUTDOWN_TIMEOUT_MS = 19_500;

/** Long enough for a name server that works. */
const LOOKUP_GRACE_MS = 250;

const logOutput = new LogOutput(process.stderr.fd);
const readyOutput = new LogOutput(process.stdout.fd);

/** Runs a node until it is stopped by a signal or decommissioned, then exits the process. */
export async function runNode(settings: NodeSettings): Promise<void> {
  // Log rotation tools send these signals, which would end the process by default. `reloadOnSignal`
  // adds the real handler for SIGHUP below.
  process.on("SIGUSR2", () => {}).on("SIGHUP", () => {});
  process.umask(PRIVATE_UMASK);

  const logger = await createLogger(settings.logLevel);
  const { withRedactedKeys } = await import("../../core/redaction.ts");

  // The handlers are installed before the node is up, so that a signal during startup is honoured.
  const startup = startNode(settings, logger);
  shutDownOnSignal(startup, withRedactedKeys(logger));
  reloadOnSignal(startup, logger);

  const node = await startup.catch(exitWithError);
  const { id, gossipAddress, httpAddress, webAddress, redisAddress, redisClusterAddress } = node;
  const redisField = redisAddress === undefined ? "" : ` redis=${redisAddress}`;
  const clusterField =
    redisClusterAddress === undefined ? "" : ` redis-cluster=${redisClusterAddress}`;

  // Scripts and process managers parse this line.
  readyOutput.write(
    `dnd ready node=${id} gossip=${gossipAddress} ` +
      `http=${httpAddress ?? "off"} web=${webAddress ?? "off"}${redisField}${clusterField}\n`,
  );
  if (webAddress !== undefined) {
    const scheme = settings.tlsCert === undefined ? "http" : "https";
    announceUrl(`${scheme}://${reachableAddress(webAddress, gossipAddress)}`, logger);
  }

  const fatalError = await node.closed;
  if (fatalError !== undefined) {
    await exitWithError(fatalError);
  }

  // Exit explicitly: a process manager's IPC channel would keep the event loop alive.
  await exit(ExitCode.success);
}

/** Shows people the web port, because browsers and `fetch` refuse the default API port, 6000. */
function announceUrl(url: string, logger: Logger): void {
  const isInteractive = process.stderr.isTTY || process.env.NX_TASK_TARGET_TARGET === "serve";
  if (!isInteractive) {
    logger.info({}, `dashboard at ${url}`);
    return;
  }

  logOutput.write(`
  Dashboard      ${url}/
  Documentation  ${url}/docs
  HTTP API       ${url}/kv

`);
}

async function startNode(settings: NodeSettings, logger: Logger): Promise<DndNode> {
  // Imported on demand, so that `dnd --help` does not load the server.
  const { createNode } = await import("../../node/create_node.ts");
  const { dedicatedCacheBytes } = await import("../../core/startup/cache_size.ts");
  const cacheBytes = settings.cacheSize === undefined ? dedicatedCacheBytes() : undefined;
  return createNode({
    ...settings,
    cacheBytes,
    logger,
    droppedLogLines: () => logOutput.droppedLines,
  });
}

/** The first signal shuts the node down gracefully. A second one exits immediately. */
function shutDownOnSignal(startup: Promise<DndNode>, logger: Logger): void {
  let firstSignalAt: number | undefined;

  function onSignal(signal: NodeJS.Signals): void {
    if (firstSignalAt !== undefined) {
      if (performance.now() - firstSignalAt > DUPLICATE_SIGNAL_WINDOW_MS) {
        void exit(ExitCode.failure);
      }
      return;
    }

    firstSignalAt = performance.now();
    logger.info({ signal }, "shutting down");

    setTimeout(() => {
      logger.error({}, `shutdown timed out after ${SHUTDOWN_TIMEOUT_MS} ms`);
      void exit(ExitCode.failure);
    }, SHUTDOWN_TIMEOUT_MS);

    startup
      .then((node) => node.close())
      .catch((error: unknown) => {
        logger.error({ err: error }, "graceful shutdown failed");
        void exit(ExitCode.failure);
      });
  }

  for (const signal of SHUTDOWN_SIGNALS) {
    process.on(signal, onSignal);
  }
}

/** SIGHUP reloads the key file, the token file and the TLS certificates. */
function reloadOnSignal(startup: Promise<DndNode>, logger: Logger): void {
  process.on("SIGHUP", () => {
    startup
      .then((node) => node.reload())
      .then(() => logger.info({}, "reloaded keys, tokens and certificates"))
      .catch((error: Error) => {
        logger.error({}, `could not reload keys, tokens and certificates: ${error.message}`);
      });
  });
}

/** An error with a `code` is one the operator can fix. Any other is a bug and keeps its stack. */
async function exitWithError(error: Error & { code?: string }): Promise<never> {
  if (error.code === undefined) {
    await logOutput.close();
    throw error;
  }

  const remedy =
    error.code === "EADDRINUSE"
      ? ". Choose another port with --port, --server-port, --web-port, --redis-port or " +
        "--redis-cluster-port"
      : "";
  logOutput.write(`dnd: ${escapeLines(error.message)}${remedy}\n`);
  return exit(exitCodeOfNode(error));
}

/** Ends the process after its last log lines. */
async function exit(code: number): Promise<never> {
  const areClosed = await Promise.all([logOutput.close(), readyOutput.close()]);
  if (areClosed.includes(false)) {
    // `process.exit` would wait for the thread that is blocked in writing the log.
    process.kill(process.pid, "SIGKILL");
  }
  // Exit code 2 tells a process manager not to restart the node, and so is worth the wait.
  if (code !== ExitCode.usage && hasLookupInFlight()) {
    await exitDespiteLookup(code === ExitCode.success ? "SIGTERM" : "SIGKILL");
  }
  process.exit(code);
}

function hasLookupInFlight(): boolean {
  return process.getActiveResourcesInfo().includes("GetAddrInfoReqWrap");
}

/**
 * `process.exit` waits for DNS lookups, which cannot be cancelled. If one does not end soon, this
 * ends the process by a signal. Process managers count SIGTERM as a clean stop.
 */
async function exitDespiteLookup(signal: NodeJS.Signals): Promise<void> {
  await sleep(LOOKUP_GRACE_MS);
  if (hasLookupInFlight()) {
    process.removeAllListeners(signal).kill(process.pid, signal);
  }
}

/** Creates a logger on standard error: human-readable on a terminal, JSON lines otherwise. */
async function createLogger(level: NodeSettings["logLevel"]): Promise<Logger> {
  const { pino } = await import("pino");
  const options = { level, base: null, timestamp: pino.stdTimeFunctions.isoTime };
  const format = await createLogFormat(process.stderr.isTTY);
  const logger: Logger = pino(options, { write: (line) => logOutput.write(format(line)) });
  logOutput.onRecovery = (droppedLines) => {
    logger.warn({ droppedLines }, "dropped log lines, because standard error did not accept them");
  };
  return logger;
}
