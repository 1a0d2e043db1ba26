// Three `dnd` processes with the default options, so each has a replica of every key.
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import process from "node:process";
import { createInterface } from "node:readline";
import { DND_BIN } from "@dnd/harness";
import { spawnServer, waitUntilReady } from "../../servers.ts";
import { HttpConnection, postJson } from "./http_connection.ts";
import {
  type Connection,
  type KeyValuePair,
  NODE_COUNT,
  roundRobin,
  START_TIMEOUT_MS,
  type System,
} from "./system.ts";

const LEVELS = ["quorum", "one"] as const;

interface DndProcess {
  pid: number;
  gossipAddress: string;
  httpAddress: string;
}

export const dnd: System = {
  name: "dnd",
  hasJit: true,
  version: () => execFileSync(DND_BIN, ["--version"], { encoding: "utf8" }).trim(),

  async start(directory) {
    const seed = await startProcess(join(directory, "0"), ["start"]);
    const nodes = [seed];
    for (let index = 1; index < NODE_COUNT; index++) {
      nodes.push(await startProcess(join(directory, `${index}`), ["join", seed.gossipAddress]));
    }
    await waitUntilReady(nodes);

    return {
      pids: nodes.map(({ pid }) => pid),
      load: (records) => load(seed.httpAddress, records),
      drivers: [
        {
          name: "dnd",
          levels: { get: LEVELS, put: LEVELS, increment: LEVELS },
          connect: (worker) => connect(roundRobin(nodes, worker).httpAddress),
        },
      ],
    };
  },
};

async function startProcess(dataDir: string, command: string[]): Promise<DndProcess> {
  const { pid, stdout } = spawnServer(process.execPath, [
    ...[DND_BIN, ...command, "--data-dir", dataDir, "--log-level", "error"],
    ...["--port", "0", "--server-port", "0", "--web-port", "off", "--durability", "sync"],
  ]);

  const signal = AbortSignal.timeout(START_TIMEOUT_MS);
  const [line] = (await once(createInterface(stdout), "line", { signal })) as [string];
  const [, gossipAddress, httpAddress] = /gossip=(\S+) http=(?:http:\/\/)?(\S+)/.exec(line) ?? [];
  if (gossipAddress === undefined || httpAddress === undefined) {
    throw new Error(`Expected dnd's ready line, but got: ${line}`);
  }
  return { pid, gossipAddress, httpAddress };
}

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
