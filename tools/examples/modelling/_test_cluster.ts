// The cluster that the tests of a suite share, and a crash in the middle of their calls.
import { type Client, createClient, type Transaction } from "@dnd/client";
import {
  Cluster,
  eventually,
  GENEROUS_TIMEOUT,
  type NodeProcess,
  TEST_TIMEOUT_MS,
  waitUntilSettled,
} from "@dnd/harness";

const NODES = 3;

export interface TestCluster {
  nodes: readonly NodeProcess[];
  /** Returns a client whose home is the node with this index, modulo the number of nodes. */
  client: (index?: number) => Client;
  /** Kills the first node. It is started again before the next test. */
  crash: () => Promise<void>;
  /**
   * Makes the calls at once, through all nodes, and kills a node when the first has returned. Each
   * is repeated until it succeeds, as an application would repeat it after an unknown outcome.
   */
  race: <T>(count: number, call: (dnd: Client, index: number) => Promise<T>) => Promise<T[]>;
}

export function useCluster(suite: Mocha.Suite): TestCluster {
  const nodes: NodeProcess[] = [];
  const clients: Client[] = [];
  let cluster: Cluster;

  suite.timeout(TEST_TIMEOUT_MS);
  suite.beforeAll(async () => {
    // In a process that lives for seconds, the optimizing compiler costs more than it saves.
    const execArgv = ["--no-opt"];
    cluster = new Cluster({ flags: ["--profile=local", "--log-level=error"], execArgv });
    await cluster.start(NODES);
    nodes.push(...cluster.nodes);

    for (const home of nodes.keys()) {
      const urls = [...nodes.slice(home), ...nodes.slice(0, home)].map(({ url }) => url);
      clients.push(createClient({ urls, inOrder: true, ...GENEROUS_TIMEOUT }));
    }
  });
  suite.beforeEach(async () => {
    await Promise.all(nodes.filter((node) => !node.isRunning).map((node) => node.start()));
    await waitUntilSettled(nodes);
  });
  suite.afterAll(async () => {
    await Promise.all(clients.map((each) => each.close()));
    await cluster.close();
  });

  const client = (index = 0) => clients[index % NODES] as Client;
  const crash = () => (nodes[0] as NodeProcess).kill();

  return {
    nodes,
    client,
    crash,
    race: (count, call) =>
      Promise.all(
        Array.from({ length: count }, async (_, index) => {
          const result = await eventually(() => call(client(index), index));
          await crash();
          return result;
        }),
      ),
  };
}

/** Returns the values of all keys with a prefix, by key and in order. */
export async function readAll<T>(dnd: Client, prefix: string): Promise<Map<string, T>> {
  const items = await Array.fromAsync(dnd.entries<T>({ prefix, values: true, r: "quorum" }));
  return new Map(items.map(({ key, value }) => [key, value]));
}

/** Returns a client that runs `interfere` once, between its first list and the use of that list. */
export function afterFirstList(dnd: Client, interfere: () => Promise<unknown>): Client {
  let interference: Promise<unknown> | undefined;

  async function* entries(options: Parameters<Client["entries"]>[0]) {
    const items = await Array.fromAsync(dnd.entries(options));
    await (interference ??= interfere());
    yield* items;
  }

  const wrap = (tx: Transaction): Transaction => ({
    ...tx,
    list: (async (options, protection) => {
      const page = await tx.list(options, protection);
      await (interference ??= interfere());
      return page;
    }) as Transaction["list"],
  });
  return {
    ...dnd,
    entries: entries as Client["entries"],
    transact: (fn, options) => dnd.transact((tx) => fn(wrap(tx)), options),
  };
}
