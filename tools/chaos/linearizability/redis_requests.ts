// Sends operations to the Redis Cluster port. A cluster client would resend a command whose reply
// is lost, and could apply it twice. This one only follows MOVED, which promises that nothing ran.
//
// A counter is an integer, and a document is a list of operands that are separated by spaces.
import { type NodeProcess, sum, waitUntil } from "@dnd/harness";
import { Redis } from "ioredis";
import type { Invocation, Result, Target } from "./requests.ts";

const MAX_REDIRECTS = 5;
const DAY_SECONDS = 86_400;
const STATE_TIMEOUT_MS = 5_000;
const NOT_APPLIED = /^(MOVED|CLUSTERDOWN|EXECABORT|LOADING|TRYAGAIN|\w+ not applied:) /;

/** Redirects lead a key to one coordinator. ASKING avoids them, so that coordinators compete. */
const ASKING_PROBABILITY = 0.5;

const IF_EQUAL = "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end";
const COMPARE_AND_SET = `${IF_EQUAL} return redis.call('SET', KEYS[1], ARGV[2])`;
const COMPARE_AND_DELETE = `${IF_EQUAL} return redis.call('DEL', KEYS[1])`;
const PATCH = "redis.call('APPEND', KEYS[1], ' ' .. ARGV[1]) return redis.call('GET', KEYS[1])";

export type Command = [name: string, ...args: (string | number)[]];
export type Response = { reply: unknown } | { outcome: "not-applied" | "unknown"; error: string };

/** The connections without a command in progress, by `host:port`. */
const idleConnections = new Map<string, Redis[]>();

/** Sends operations concurrently, and returns a result for each. Never rejects. */
export function sendToClusterPort(
  invocations: readonly Invocation[],
  target: Target,
): Promise<Result[]> {
  return Promise.all(invocations.map((invocation) => execute(invocation, target)));
}

/** A node that was cut off can be ready a moment before this port has its quorum again. */
export async function waitForClusterPorts(nodes: readonly NodeProcess[]): Promise<void> {
  for (const node of nodes) {
    await waitUntil(`${node.name} serves cluster clients`, async () => {
      return "reply" in (await send(addressOf(node), [["CLUSTER", "SLOTS"]], STATE_TIMEOUT_MS));
    });
  }
}

async function execute(invocation: Invocation, target: Target): Promise<Result> {
  const command = toCommand(invocation, target);
  const commands: Command[] =
    Math.random() < ASKING_PROBABILITY ? [["ASKING"], command] : [command];
  let address = addressOf(target.node);

  for (let redirects = 0; ; redirects++) {
    const response = await send(address, commands, 2 * target.timeoutMs);
    if ("reply" in response) {
      return toResult(invocation, response.reply);
    }

    const master = /^MOVED \d+ (.+)/.exec(response.error)?.[1];
    if (master === undefined || redirects === MAX_REDIRECTS) {
      return response;
    }
    address = master;
  }
}

/**
 * Returns the response to the last command.
 *
 * @param continuation receives that reply, and returns further commands for the same connection
 */
export async function send(
  address: string,
  commands: Command[],
  timeoutMs: number,
  continuation?: (reply: unknown) => Command[],
): Promise<Response> {
  let connection: Redis;
  try {
    connection = await takeConnection(address);
  } catch (error) {
    return { outcome: "not-applied", error: (error as Error).message };
  }

  const sendAll = async (pipeline: Command[]) =>
    (await Promise.all(pipeline.map((command) => connection.call(...command)))).at(-1);
  const timer = setTimeout(() => connection.stream.destroy(), timeoutMs);
  try {
    const reply = await sendAll(commands);
    return { reply: continuation === undefined ? reply : await sendAll(continuation(reply)) };
  } catch (error) {
    if (continuation !== undefined) {
      // It may still be watching keys.
      connection.stream.destroy();
    }
    const { message } = error as Error;
    return { outcome: NOT_APPLIED.test(message) ? "not-applied" : "unknown", error: message };
  } finally {
    clearTimeout(timer);
    idleConnections.get(address)?.push(connection);
  }
}

/** A connection never reconnects, so it ends with its node at the latest. */
async function takeConnection(address: string): Promise<Redis> {
  const open = idleConnections.get(address)?.filter(({ stream }) => stream.writable) ?? [];
  idleConnections.set(address, open);
  const idle = open.pop();
  if (idle !== undefined) {
    return idle;
  }

  const connection = new Redis(`redis://${address}`, {
    lazyConnect: true,
    retryStrategy: () => null,
    // Without a handshake, commands also reach the socket of a paused node.
    protocol: 2,
    enableReadyCheck: false,
    disableClientInfo: true,
  });
  // A connection error also rejects the call in progress.
  await connection.on("error", () => undefined).connect();
  return connection;
}

export function addressOf({ url, redisClusterPort }: Target["node"]): string {
  return `${new URL(url).hostname}:${redisClusterPort}`;
}

export function toCommand({ type, key, operand, expected }: Invocation, target: Target): Command {
  const value = String(operand).padEnd(target.sizeBytes ?? 0);

  switch (type) {
    case "get":
      return ["GET", key];
    case "put":
      return ["SET", key, value];
    case "delete":
      return ["DEL", key];
    case "increment":
      return ["INCRBY", key, value];
    case "create":
      return ["SETNX", key, value];
    case "compare-and-set":
      return ["EVAL", COMPARE_AND_SET, 1, key, String(expected), value];
    case "compare-and-delete":
      return ["EVAL", COMPARE_AND_DELETE, 1, key, String(expected)];
    case "patch":
      return ["EVAL", PATCH, 1, key, value];
    case "touch":
      return ["EXPIRE", key, DAY_SECONDS];
    case "check":
      throw new RangeError(`Cannot check "${key}" outside a transaction`);
  }
}

export function toResult({ type }: Invocation, reply: unknown): Result {
  if (type === "get" || type === "increment" || type === "patch") {
    const operands = (reply as string | number | null)?.toString().trim().split(" ");
    return { outcome: "ok", value: operands && sum(operands.map(Number)) };
  }
  return { outcome: reply === 0 && type !== "delete" ? "precondition-failed" : "ok" };
}
