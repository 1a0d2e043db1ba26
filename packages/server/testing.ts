/**
 * Runs a real cluster in a single process, for use in tests.
 *
 * @example
 * ```ts
 * import { createTestCluster } from "@dnd/server/testing";
 *
 * const cluster = await createTestCluster({ nodes: 3 });
 * const [a, b] = cluster.nodes;
 * await a?.put("user1", { name: "Jack" }, { w: "all" });
 * console.log(await b?.get("user1")); // { name: "Jack" }
 * await cluster.close();
 * ```
 *
 * @module
 */
import { checkArgument, invalidArgument } from "@dnd/api";
import { sleep } from "@dnd/async";
import { createNode } from "./node/create_node.ts";
import type { DndNode } from "./node/dnd_node.ts";
import type { NodeOptions } from "./options.ts";

const POLL_INTERVAL_MS = 10;

/** A running cluster of ephemeral nodes. */
export interface TestCluster {
  readonly nodes: readonly DndNode[];
  /** Closes all nodes. */
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** The size of the cluster, and options for each of its nodes. `profile` defaults to "local". */
export interface TestClusterOptions extends Omit<
  NodeOptions,
  "port" | "dataDir" | "ephemeral" | "seeds"
> {
  /** The number of nodes. Defaults to 3. */
  nodes?: number;
}

/**
 * Starts a cluster, and resolves once every node is ready and sees all members as alive, and
 * rebalancing has finished. The nodes ignore fake timers, but their keys expire by a fake `Date`.
 *
 * @throws {DndError} `invalid-argument`
 */
export async function createTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  checkArgument("options of createTestCluster()", options, "an object");
  const { nodes: nodeCount = 3, now = () => Date.now(), ...nodeOptions } = options;
  if (!Number.isInteger(nodeCount) || nodeCount < 1) {
    throw invalidArgument(
      `Invalid nodes ${JSON.stringify(nodeCount)}: expected a positive integer`,
    );
  }
  if ("seeds" in options) {
    throw invalidArgument("A test cluster takes no seeds: use createNode() to join a cluster");
  }

  const nodes: DndNode[] = [];
  const close = async () => {
    await Promise.all(nodes.map((node) => node.close()));
  };

  try {
    while (nodes.length < nodeCount) {
      const [firstNode] = nodes;
      const seeds = firstNode === undefined ? [] : [firstNode.gossipAddress];
      nodes.push(
        await createNode({ profile: "local", ...nodeOptions, ephemeral: true, now, seeds }),
      );
    }
    await Promise.all(nodes.map((node) => waitUntilJoined(node, nodeCount)));
    await Promise.all(nodes.map(waitUntilBalanced));
  } catch (error) {
    await close();
    throw error;
  }

  return { nodes, close, [Symbol.asyncDispose]: close };
}

async function waitUntilJoined(node: DndNode, nodeCount: number): Promise<void> {
  while (true) {
    const { members, ready } = await node.cluster();
    const aliveCount = members.filter(({ state }) => state === "alive").length;
    if (ready && aliveCount === nodeCount) {
      return;
    }
    await sleep(POLL_INTERVAL_MS);
  }
}

async function waitUntilBalanced(node: DndNode): Promise<void> {
  while (true) {
    const { health, pendingPartitions } = await node.ring();
    if (health === "healthy" && pendingPartitions === 0) {
      return;
    }
    await sleep(POLL_INTERVAL_MS);
  }
}
