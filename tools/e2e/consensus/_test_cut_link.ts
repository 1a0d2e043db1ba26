// Cuts the link between two of three nodes, sends each update through all three at the same moment,
// and prints what happened as JSON. It is a program rather than a test because it has to run in a
// network namespace of its own.
import process from "node:process";
import { hasCode } from "@dnd/api";
import { type Client, createClient } from "@dnd/client";
import { Cluster, isIsolated, NamespaceNetwork, rerunIsolated } from "@dnd/harness";

const KEYS_PER_UPDATE = 200;
const CONCURRENT_RACES = 4;
const QUORUM = { w: "quorum" } as const;

/** The races of one kind of update. */
export interface Tally {
  operations: number;
  /** Successes that repeated the result of another in the same race. */
  secondWinners: number;
  /** Races in which every request was refused with 412. */
  withoutWinner: number;
  /** The messages of all errors other than 412. */
  failures: string[];
}

interface Update {
  name: string;
  /** Whether the key has a value before the race. */
  needsValue: boolean;
  /** Resolves to something that only one request of the race may get. */
  send(client: Client, race: Race): Promise<unknown>;
}

interface Race {
  key: string;
  version?: string;
}

const UPDATES: Update[] = [
  {
    name: "If-None-Match: *",
    needsValue: false,
    send: (client, { key }) => client.put(key, 1, { ...QUORUM, ifNoneMatch: "*" }).then(() => key),
  },
  {
    name: "If-Match",
    needsValue: true,
    send: (client, { key, version }) =>
      client.put(key, 1, { ...QUORUM, ifMatch: version }).then(() => key),
  },
  {
    name: "increment",
    needsValue: true,
    send: async (client, { key }) => (await client.increment(key, QUORUM)).value,
  },
];

async function runRaces(clients: Client[], update: Update, races: Race[]): Promise<Tally> {
  const tally: Tally = { operations: 0, secondWinners: 0, withoutWinner: 0, failures: [] };
  // The workers share this iterator, so each race goes to one of them.
  const remaining = races.values();

  const runWorker = async () => {
    for (const race of remaining) {
      const results = await Promise.allSettled(clients.map((client) => update.send(client, race)));
      const wins = results.flatMap((each) => (each.status === "fulfilled" ? [each.value] : []));
      const failures = results
        .flatMap((each) => (each.status === "rejected" ? [each.reason as Error] : []))
        .filter((error) => !hasCode(error, "precondition-failed"));

      tally.operations += results.length;
      tally.secondWinners += wins.length - new Set(wins).size;
      tally.withoutWinner += wins.length + failures.length === 0 ? 1 : 0;
      tally.failures.push(...failures.map(({ message }) => message));
    }
  };

  await Promise.all(Array.from({ length: CONCURRENT_RACES }, runWorker));
  return tally;
}

async function prepareRaces(client: Client, { name, needsValue }: Update): Promise<Race[]> {
  const keys = Array.from({ length: KEYS_PER_UPDATE }, (_, index) => `${name}/${index}`);
  const prepare = async (key: string): Promise<Race> =>
    needsValue ? { key, version: (await client.put(key, 0, { w: "all" })).version } : { key };
  return Promise.all(keys.map(prepare));
}

async function measure(network: NamespaceNetwork): Promise<Record<string, Tally>> {
  await using cluster = new Cluster({ network, flags: ["--log-level=error"] });
  await cluster.start(3);
  const [first, second] = cluster.nodes;
  if (first === undefined || second === undefined) {
    throw new Error("The cluster has fewer than two nodes");
  }

  const races = await Promise.all(UPDATES.map((update) => prepareRaces(first.client, update)));
  await network.cut([
    { from: first.host, to: second.host },
    { from: second.host, to: first.host },
  ]);

  // These clients have the default timeout, so an operation that hangs counts as failed.
  const clients = cluster.nodes.map(({ url }) => createClient({ urls: [url] }));
  const tallies = UPDATES.map(async (update, index) => {
    return [update.name, await runRaces(clients, update, races[index] ?? [])] as const;
  });
  return Object.fromEntries(await Promise.all(tallies));
}

if (isIsolated()) {
  const network = await NamespaceNetwork.create();
  console.log(JSON.stringify(await measure(network).finally(() => network.close())));
} else {
  process.exitCode = await rerunIsolated();
}
