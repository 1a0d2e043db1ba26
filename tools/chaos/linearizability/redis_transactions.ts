// Sends the operations of a transaction to the Redis Cluster port: as a command on several keys, a
// MULTI block or a script, or, as preconditions require, optimistically with WATCH.
import { sample } from "@dnd/harness";
import {
  addressOf,
  type Command,
  type Response,
  send,
  toCommand,
  toResult,
} from "./redis_requests.ts";
import type { Invocation, Result, Target } from "./requests.ts";

const UNCONDITIONAL_TYPES = ["get", "put", "delete", "increment"];

/** Each of its commands has a key, and at most one further argument. */
const RUN_ALL = `
  local replies = {}
  for i, key in ipairs(KEYS) do
    local name, operand = ARGV[2 * i - 1], ARGV[2 * i]
    if operand == '' then replies[i] = redis.call(name, key)
    else replies[i] = redis.call(name, key, operand) end
  end
  return replies`;

/** Returns a result for each operation. Never rejects. */
export async function sendRedisTransaction(
  invocations: readonly Invocation[],
  target: Target,
): Promise<Result[]> {
  const isUnconditional = invocations.every(({ type }) => UNCONDITIONAL_TYPES.includes(type));
  if (!isUnconditional) {
    return sendWatched(invocations, target);
  }

  const commands = sample(spellingsOf(invocations.map((each) => toCommand(each, target))));
  // ASKING avoids the redirect of a command whose keys happen to share a slot.
  const response = await send(
    addressOf(target.node),
    [["ASKING"], ...commands],
    2 * target.timeoutMs,
  );
  return invocations.map((invocation, index) => {
    if (!("reply" in response)) {
      return response;
    }
    const { reply } = response;
    return withVersion(toResult(invocation, Array.isArray(reply) ? reply[index] : reply));
  });
}

/** Returns the ways to run commands atomically. The last reply of each has theirs. */
function spellingsOf(commands: Command[]): Command[][] {
  const keys = commands.map(([, key]) => key as string);
  const operands = commands.flatMap(([name, , operand = ""]) => [name, operand]);
  const spellings: Command[][] = [
    [["MULTI"], ...commands, ["EXEC"]],
    [["EVAL", RUN_ALL, keys.length, ...keys, ...operands]],
  ];

  for (const [single, several] of Object.entries({ GET: "MGET", SET: "MSET", DEL: "DEL" })) {
    if (commands.every(([name]) => name === single)) {
      spellings.push([[several, ...commands.flatMap(([, ...args]) => args)]]);
    }
  }
  return spellings;
}

/** Computes all results from what it reads after WATCH, so they hold only if WATCH works. */
async function sendWatched(invocations: readonly Invocation[], target: Target): Promise<Result[]> {
  const keys = [...new Set(invocations.map(({ key }) => key))];
  let results: Result[] | undefined;

  const decide = (reply: unknown): Command[] => {
    const read = (reply as unknown[]).map((each) => toResult({ type: "get", key: "" }, each).value);
    const values = new Map(keys.map((key, index) => [key, read[index]]));
    results = evaluate(invocations, values);
    const written = invocations.filter(({ type }) => !["get", "check", "touch"].includes(type));
    const writes = written.map(({ key }): Command => {
      const value = values.get(key);
      return value === undefined ? ["DEL", key] : ["SET", key, value];
    });
    const hasFailed = results.some(({ outcome }) => outcome !== "ok");
    return [["MULTI"], ...(hasFailed ? [] : writes), ["EXEC"]];
  };
  const reads: Command[] = [
    ["WATCH", ...keys],
    ["MGET", ...keys],
  ];
  const response = await send(addressOf(target.node), reads, 2 * target.timeoutMs, decide);

  if (results !== undefined && "reply" in response && response.reply !== null) {
    return results;
  }
  const isUnapplied = results === undefined || "reply" in response;
  const failure: Response = isUnapplied ? { outcome: "not-applied", error: "aborted" } : response;
  return invocations.map(() => failure);
}

/** Applies operations to the values of their keys, up to the first precondition that fails. */
function evaluate(
  invocations: readonly Invocation[],
  values: Map<string, number | undefined>,
): Result[] {
  const results: Result[] = [];
  for (const invocation of invocations) {
    const { type, key, operand = 0, expected } = invocation;
    const current = values.get(key);
    const isCompared = type === "create" || type === "check" || type.startsWith("compare");
    if (isCompared ? current !== expected : type === "touch" && current === undefined) {
      return invocations.map((each) => ({
        outcome: each === invocation ? "precondition-failed" : "not-applied",
      }));
    }

    if (type === "increment" || type === "patch") {
      values.set(key, (current ?? 0) + operand);
    } else if (type !== "get" && type !== "check" && type !== "touch") {
      values.set(key, invocation.operand);
    }
    const returnsValue = type === "get" || type === "increment" || type === "patch";
    results.push(withVersion({ outcome: "ok", value: returnsValue ? values.get(key) : undefined }));
  }
  return results;
}

/** Redis clients see no versions. The checker knows one by its value, which is unique. */
function withVersion(result: Result): Result {
  return { ...result, version: result.value?.toString() };
}
