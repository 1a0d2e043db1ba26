import type { RemovalResult } from "@dnd/api";
import { formatHostPort, parseHostPort } from "@dnd/gossip";
import type { Credentials } from "../access/credentials.ts";
import { reachableAddress } from "../addresses.ts";
import type { Core } from "../core/core.ts";
import type { NodeSettings } from "../options.ts";
import { leaveCluster } from "../services/admin/cluster.ts";
import type { RedisContext } from "./context.ts";
import { ReplicatedKeyspace } from "./keyspace.ts";
import { RedisServer } from "./server.ts";
import { Topology } from "./topology.ts";

/** The two ports for Redis clients, either of which may be off. They share one keyspace. */
export class RedisApi {
  readonly standalone: RedisServer;
  readonly cluster: RedisServer;
  readonly #settings: NodeSettings;
  #topology: Topology | undefined;
  /** The decommissions in progress, plus one once the ports are closing. */
  #withdrawalCount = 0;

  constructor(settings: NodeSettings, credentials: Credentials) {
    this.#settings = settings;
    this.standalone = new RedisServer(credentials);
    this.cluster = new RedisServer(credentials);
  }

  /** @throws {DndError} a system error code, such as `EADDRINUSE`, if a port cannot be bound */
  async open(): Promise<void> {
    const { redisPort, redisClusterPort, serverAddress } = this.#settings;
    await this.standalone.open(redisPort, serverAddress);
    await this.cluster.open(redisClusterPort, serverAddress);
  }

  /** Starts handling commands for a running node. */
  serve(context: RedisContext): void {
    const keyspace = new ReplicatedKeyspace(context);
    this.standalone.serve(context, keyspace);

    if (this.cluster.address !== undefined) {
      const address = advertisedAddress(this.cluster.address, context.core);
      this.#topology = new Topology(context.core, address, () => this.cluster.closeConnections());
      this.cluster.serve({ ...context, clusterState: this.#topology.state }, keyspace);
    }
  }

  /** Decommissions the node. Its cluster clients move first, and return if that fails. */
  async leave(core: Core, signal: AbortSignal): Promise<RemovalResult> {
    if (this.cluster.hasClients) {
      await core.checkDecommission();
    }

    await this.#withdraw();
    try {
      return await leaveCluster(core, signal);
    } catch (error) {
      if (--this.#withdrawalCount === 0) {
        this.#topology?.resume();
      }
      throw error;
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.standalone.close(), this.cluster.close(this.#withdraw())]);
    this.#topology?.close();
  }

  #withdraw(): Promise<void> | undefined {
    this.#withdrawalCount++;
    return this.#topology?.withdraw({ hasClients: this.cluster.hasClients });
  }
}

/** Clients reach the port at the host that peers use, unless it is bound to another interface. */
function advertisedAddress(boundAddress: string, { settings, gossip }: Core): string {
  const defaultHost = parseHostPort(
    settings.serverAddress === settings.address
      ? gossip.address
      : reachableAddress(boundAddress, gossip.address),
  ).host;
  const boundPort = parseHostPort(boundAddress).port;
  const { host, port } = parseHostPort(settings.redisClusterAdvertise ?? defaultHost, boundPort);
  return reachableAddress(formatHostPort(host, port), gossip.address);
}
