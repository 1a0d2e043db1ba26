import { createDegradedReporter, invalidArgument } from "@dnd/api";
import { clearTimeout, setTimeout } from "@dnd/async";
import { parseHostPort } from "@dnd/gossip";
import { Credentials } from "../access/credentials.ts";
import { reachableAddress } from "../addresses.ts";
import type { Core } from "../core/core.ts";
import { checkSeeds } from "../core/membership/check_seeds.ts";
import { withRedactedKeys } from "../core/redaction.ts";
import { startCore } from "../core/startup/start_core.ts";
import { HttpApi } from "../http/http_api.ts";
import { ResourceLimits } from "../http/limits/resource_limits.ts";
import { Metrics } from "../metrics/metrics.ts";
import { type Logger, type NodeOptions, resolveNodeOptions } from "../options.ts";
import { RedisApi } from "../redis/redis_api.ts";
import { findRuntimeProblem } from "../runtime.ts";
import { ChangeLog } from "../services/watch/change_log.ts";
import { CallRecorder } from "./call_recorder.ts";
import { DndNode } from "./dnd_node.ts";
import { EmbeddedStore } from "./embedded_store.ts";
import { findLocalExposure } from "./local_exposure.ts";
import { Shutdown } from "./shutdown.ts";

/** How long a node has to contact its cluster before it logs likely configuration mistakes. */
const CONFIGURATION_CHECK_DELAY_MS = 5_000;

const discard = () => undefined;
const SILENT_LOGGER: Logger = {
  trace: discard,
  debug: discard,
  info: discard,
  warn: discard,
  error: discard,
};

/**
 * Starts a node in this process. It needs either a `dataDir`, or `ephemeral: true`, with which its
 * data is gone when it stops. Without other options, it is standalone, and opens no HTTP port.
 *
 * Resolves once the ports are bound. Use {@linkcode DndNode.ready} to wait until the node has
 * joined its cluster and copied its data.
 *
 * @throws {DndError} `invalid-argument` for invalid options or an unusable data directory;
 *   `EADDRINUSE` if a port is in use
 * @throws {DndError} `in-use` if another node has locked the data directory
 *
 * @example
 * ```ts
 * import { createNode } from "@dnd/server";
 *
 * const node = await createNode({ ephemeral: true });
 * await node.ready();
 * await node.put("user1", { name: "Jack" });
 * console.log(await node.get("user1")); // { name: "Jack" }
 * await node.close();
 * ```
 */
export async function createNode(options: NodeOptions = {}): Promise<DndNode> {
  const runtimeProblem = findRuntimeProblem();
  if (runtimeProblem !== undefined) {
    throw invalidArgument(`Cannot start a node: ${runtimeProblem}`);
  }

  const settings = resolveNodeOptions(options);
  await checkSeeds(settings.seeds, settings.address);

  const credentials = await Credentials.load(settings, options.logger);
  for (const warning of await findLocalExposure(settings)) {
    options.logger?.warn({}, warning);
  }

  const http = new HttpApi(settings, credentials);
  const redis = new RedisApi(settings, credentials);

  let core: Core | undefined;
  try {
    // The ports are opened first, so that a conflict fails before the node has joined a cluster.
    await http.open();
    await redis.open();
    core = await startCore(
      settings,
      credentials,
      withRedactedKeys(options.logger ?? SILENT_LOGGER),
    );
    return await serve(core, new Metrics(core, options.droppedLogLines), { http, redis }, options);
  } catch (error) {
    await Promise.all([http.close(), redis.close()]);
    await core?.close();
    throw error;
  }
}

/** Connects the embedded API, the HTTP API and the Redis ports to a running core. */
async function serve(
  core: Core,
  metrics: Metrics,
  { http, redis }: { http: HttpApi; redis: RedisApi },
  { onDegraded, logger, consistency }: NodeOptions,
): Promise<DndNode> {
  const changes = new ChangeLog(core.replicator.changeFeed, core.replicator.coordinator);
  const { admission } = core.replicator;
  const limits = new ResourceLimits(metrics.limits, admission);
  const shutdown = new Shutdown({ core, changes, http, redis });
  const warn = logger && ((message: string) => logger.warn({}, message));
  const reportDegraded = createDegradedReporter({ onDegraded }, warn);
  const { budget } = limits;
  const recorder = new CallRecorder(metrics.operations.embedded, core);
  const namesLevel = consistency !== undefined;
  const store = new EmbeddedStore({ core, budget, changes, recorder, reportDegraded, namesLevel });
  const node = new DndNode({ core, metrics, http, redis, shutdown, store });

  http.serve({
    core,
    changes,
    metrics,
    limits,
    calls: shutdown.calls,
    leave: () => shutdown.leave(),
  });
  redis.serve({
    core,
    metrics: metrics.redis,
    operations: metrics.operations.redis,
    traffic: metrics.traffic,
    admission,
    budget,
  });

  const httpAddress = http.address ?? http.webAddress;
  await core.advertise({
    http: httpAddress && reachableAddress(httpAddress, core.gossip.address),
    webPort: http.webAddress === undefined ? undefined : parseHostPort(http.webAddress).port,
  });

  const configurationCheck = setTimeout(() => {
    logIgnoredReplicationFactor(core);
    logUnreachableSeeds(core);
  }, CONFIGURATION_CHECK_DELAY_MS).unref();
  void node.closed.then(() => clearTimeout(configurationCheck));

  return node;
}

function logIgnoredReplicationFactor({ replicator, settings, logger }: Core): void {
  const { replicationFactor } = replicator.membership;

  if (replicationFactor !== undefined && replicationFactor !== settings.replicas) {
    logger.info(
      { replicas: replicationFactor },
      `using the cluster's replication factor of ${replicationFactor} instead of the configured ` +
        `${settings.replicas}; change it with \`dnd ring set\``,
    );
  }
}

function logUnreachableSeeds({ gossip, logger }: Core): void {
  for (const { address, state, reason } of gossip.seeds()) {
    if (state === "silent" || state === "unresolved") {
      const detail = reason ?? "no response; diagnose it with `dnd doctor`";
      logger.warn({ address }, `cannot reach the seed ${address}, still retrying: ${detail}`);
    }
  }
}
