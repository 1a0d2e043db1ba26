// Three `dnd` processes with the default options, so each has a replica of every key.
import { execFileSync } from "node:child_process";
import { DND_BIN } from "@dnd/harness";
import { HttpConnection, postJson } from "./http_connection.ts";
import {
  type Connection,
  type KeyValuePair,
  NODE_COUNT,
  roundRobin,
  type System,
} from "./system.ts";

const LEVELS = ["quorum", "one"] as const;

export const dnd: System = {
  name: "dnd",
  hasJit: true,
  version: () => execFileSync(DND_BIN, ["--version"], { encoding: "utf8" }).trim(),

  async start(cluster) {
    await cluster.start(NODE_COUNT);
    const addresses = cluster.nodes.map(({ url }) => new URL(url).host);

    return {
      pids: cluster.nodes.map(({ pid }) => pid),
      load: (records) => load(roundRobin(addresses, 0), records),
      drivers: [
        {
          name: "dnd",
          levels: { get: LEVELS, put: LEVELS, increment: LEVELS },
          connect: (worker) => connect(roundRobin(addresses, worker)),
        },
      ],
    };
  },
};

function connect(address: string): Connection {
  const http = new HttpConnection(address);
  return {
    get: async (key, level) => (await http.send("GET", `/kv/${key}?r=${level}`)).length,
    put: (key, value, level) => http.send("PUT", `/kv/${key}?w=${level}`, value),
    increment: (key, level) => http.send("POST", `/increment/${key}?w=${level}`),
    close: () => http.close(),
  };
}

async function load(address: string, records: KeyValuePair[]): Promise<void> {
  const ops = records.map(([key, json]) => ({
    op: "put",
    key,
    value: JSON.parse(json) as unknown,
  }));
  const { results } = await postJson<{ results: { status: number }[] }>(address, "/batch?w=all", {
    ops,
  });

  const failure = results.find(({ status }) => status >= 300);
  if (failure !== undefined) {
    throw new Error(`Cannot load a record into dnd: ${JSON.stringify(failure)}`);
  }
}
