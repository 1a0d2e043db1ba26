// The requests that bench:ab sends, all at quorum and on the data set of bench:service.
import { once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import type { Client } from "@dnd/client";
import { importCreateClient } from "@dnd/harness";
import { check, CheckedCommands, type Send } from "../service/checked_commands.ts";
import { createValue, DATABASES, sessionKey } from "../service/data_set.ts";
import { DATA_PREFIX } from "../service/fill.ts";
import { connect } from "../service/load.ts";
import { MIX } from "../service/workload.ts";
import type { DndTarget, Target } from "./contenders.ts";
import { REDIS_CASES, type RedisCall } from "./redis_cases.ts";

/** The fixed window of a typical rate limiter. */
const LIMITER_SCRIPT = `
  local count = redis.call("INCR", KEYS[1])
  if count == 1 then redis.call("PEXPIRE", KEYS[1], ARGV[1]) end
  return count`;
const LIMITER_WINDOW_MS = 3_600_000;

const KEYS_PER_PREFIX = 300;

type Rotation = readonly (typeof MIX)[number][];

export interface Connections {
  /** Sends one request about a session, and rejects if its reply is wrong. */
  send(sessionIndex: number, origin: { worker: number; turn: number }): Promise<unknown>;
  close(): unknown;
}

export interface Case {
  name: string;
  /** About how many of its requests cost as much as one PUT, so that all turns take as long. */
  requestsPerPut: number;
  /** How many requests are in flight. Default: that of the run. */
  concurrency?: number | undefined;
  /** Returns undefined if the system has no such requests. */
  connect: (target: Target) => Connections | Promise<Connections> | undefined;
}

interface DndCase extends Omit<Case, "connect"> {
  connect: (target: DndTarget) => Connections | Promise<Connections>;
}

const DND_CASES: readonly DndCase[] = [
  { name: "put", requestsPerPut: 1, connect: (target) => overHttp(target, "PUT") },
  { name: "get", requestsPerPut: 2, connect: (target) => overHttp(target, "GET") },
  { name: "client-mix", requestsPerPut: 1, connect: mixWithClient },
  { name: "client-put", requestsPerPut: 1, connect: (target) => withClient(target, putSession) },
  { name: "client-get", requestsPerPut: 4, connect: (target) => withClient(target, getSession) },
  {
    name: "client-increment",
    requestsPerPut: 0.5,
    connect: (target) => withClient(target, incrementOwnKey),
  },
  {
    name: "client-transaction",
    requestsPerPut: 0.2,
    connect: (target) => withClient(target, putThreeKeys),
  },
  {
    name: "client-put-and-delete-prefix",
    requestsPerPut: 1 / KEYS_PER_PREFIX,
    concurrency: 1,
    connect: (target) => withClient(target, putAndDeletePrefix),
  },
  {
    name: "client-lone-get",
    requestsPerPut: 1,
    concurrency: 1,
    connect: (target) => withClient(target, getSession),
  },
  {
    name: "client-hot-key",
    requestsPerPut: 1,
    connect: (target) => withClient(target, incrementHotKey),
  },
  {
    name: "clients-hot-key",
    requestsPerPut: 1,
    connect: (target) => withClient(target, incrementHotKey, "worker"),
  },
  { name: "limiter", requestsPerPut: 0.5, connect: (target) => overRedis(target, runLimiter) },
  ...REDIS_CASES.map(({ call, ...rest }) => ({
    ...rest,
    connect: (target: DndTarget) => overRedis(target, call),
  })),
];

export const CASES: readonly Case[] = [
  ofCommands("mix", 1, MIX),
  ofCommands("redis-get", 2, ["get"]),
  ofCommands("redis-set", 1, ["set"]),
  ofCommands("redis-incr", 0.5, ["incr"]),
  ...DND_CASES.map((dndCase) => ({
    ...dndCase,
    connect: (target: Target) => (target.system === "dnd" ? dndCase.connect(target) : undefined),
  })),
];

/** A case of Redis commands on one key, in rotation. etcd gets their equivalents. */
function ofCommands(name: string, requestsPerPut: number, rotation: Rotation): Case {
  const connectTo = (target: Target): Connections => {
    const call = rotateCommands(rotation);
    return target.system === "dnd"
      ? overRedis(target, call)
      : { send: (index) => call(target.send, index), close: () => undefined };
  };
  return { name, requestsPerPut, connect: connectTo };
}

/** Returns a function that sends the next command of the rotation, and checks its reply. */
function rotateCommands(rotation: Rotation): (send: Send, index: number) => Promise<void> {
  const commands = new CheckedCommands();
  let sentCount = 0;
  return (send, index) => commands[inRotation(rotation, sentCount++)](send, index);
}

/** Sends all requests of a turn to one node. */
function overHttp({ nodes }: DndTarget, method: "PUT" | "GET"): Connections {
  const agent = new Agent({ keepAlive: true });
  const query = method === "PUT" ? "w=quorum" : "r=quorum";
  const headers = method === "PUT" ? { "Content-Type": "application/octet-stream" } : {};

  return {
    async send(index, { turn }) {
      const { host, httpPort: port } = inRotation(nodes, turn);
      const path = `/kv/${DATA_PREFIX}${sessionKey(index)}?${query}`;
      const outgoing = request({ agent, host: host.address, port, method, path, headers });
      outgoing.end(method === "PUT" ? createValue(index) : undefined);
      const [response] = (await once(outgoing, "response")) as [IncomingMessage];
      await once(response.resume(), "end");
      check(response.statusCode === 200, `status ${response.statusCode}`, path);
    },
    close: () => agent.destroy(),
  };
}

/**
 * Uses the build's own client, so that its changes count too. The workers of a turn share one,
 * unless they are spread over a client for each node.
 */
async function withClient(
  { checkout, nodes }: DndTarget,
  call: (client: Client, index: number) => Promise<unknown>,
  spreadBy: "turn" | "worker" = "turn",
): Promise<Connections> {
  const createClient = await importCreateClient(checkout);
  const urls = nodes.map(({ url }) => url);
  // The clients of a process choose different homes.
  const clients = nodes.map(() => createClient({ urls, consistency: "quorum" }));
  return {
    send: (index, origin) => call(inRotation(clients, origin[spreadBy]), index),
    close: () => Promise.all(clients.map((client) => client.close())),
  };
}

/** The commands of `mix`, with the same keys and checks. */
function mixWithClient(target: DndTarget): Promise<Connections> {
  const call = rotateCommands(MIX);
  return withClient(target, (client, index) => call(translateCommands(client), index));
}

function translateCommands(client: Client): Send {
  return async (command, name, ...args) => {
    const key = DATA_PREFIX + String(name);
    const ttlMs = 1000 * Number(args.at(-1));
    switch (command) {
      case "get": {
        const value = await client.get<Uint8Array>(key, { r: "quorum" });
        return value && Buffer.from(value.buffer, value.byteOffset, value.byteLength);
      }
      case "set":
        await client.put(key, args[0], { w: "quorum", ttlMs });
        return "OK";
      case "expire":
        return (await client.touch(key, { w: "quorum", ttlMs })) === undefined ? 0 : 1;
      case "incr":
        return (await client.increment(key, { w: "quorum" })).value;
      default:
        throw new RangeError(`Cannot send ${command} through the client`);
    }
  };
}

async function putSession(client: Client, index: number): Promise<void> {
  await client.put(DATA_PREFIX + sessionKey(index), createValue(index), { w: "quorum" });
}

async function getSession(client: Client, index: number): Promise<void> {
  const key = DATA_PREFIX + sessionKey(index);
  check((await client.get(key, { r: "quorum" })) !== undefined, "missing key", key);
}

function incrementOwnKey(client: Client, index: number): Promise<unknown> {
  return client.increment(`counter/${index}`, { w: "quorum" });
}

function putThreeKeys(client: Client, index: number): Promise<unknown> {
  return client.transaction(putsOf(`order/${index}/`, 3), { w: "quorum" });
}

/** A prefix must have keys for its delete to write anything. */
async function putAndDeletePrefix(client: Client, index: number): Promise<void> {
  const prefix = `folder/${index}/`;
  await client.batch(putsOf(prefix, KEYS_PER_PREFIX), { w: "quorum" });
  const deletedCount = await client.deletePrefix(prefix, { w: "quorum" });
  check(deletedCount === KEYS_PER_PREFIX, "wrong count", prefix);
}

function putsOf(prefix: string, length: number): { op: "put"; key: string; value: number }[] {
  return Array.from({ length }, (_, at) => ({ op: "put", key: prefix + at, value: at }));
}

function incrementHotKey(client: Client): Promise<unknown> {
  return client.increment("counter/hot", { w: "quorum" });
}

/** Gives each worker a connection, and spreads them over the nodes. */
function overRedis({ nodes }: DndTarget, call: RedisCall): Connections {
  const connections: ReturnType<typeof connect>[] = [];
  return {
    send(index, { worker }) {
      const node = inRotation(nodes, worker);
      const connection = (connections[worker] ??= connect(node, DATABASES.permanent));
      return call((name, ...args) => connection.callBuffer(name, ...args), index, worker);
    },
    close: () => connections.forEach((connection) => connection.disconnect()),
  };
}

function runLimiter(send: Send, index: number): Promise<unknown> {
  return send("eval", LIMITER_SCRIPT, 1, `limit:${index}`, LIMITER_WINDOW_MS);
}

function inRotation<T>(choices: readonly T[], count: number): T {
  return choices[count % choices.length] as T;
}
