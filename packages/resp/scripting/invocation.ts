// What one run of a script is given, and what it may use. The runner imports this module instead of
// the engine, which is loaded on first use.
import { LimitError, type Reply } from "../reply.ts";
import { MAX_HEAP_BYTES } from "./heap.ts";

export const SCRIPT_TIMEOUT_MS = 250;

/** A script may call a command for each member, so its time limit grows with its collection. */
const MEMBERS_PER_MS = 25;

/** It may also call several commands for each of its keys. */
const MS_PER_KEY = 1;

/** The node serves nothing meanwhile, and an update may run its script twice. */
const MAX_SCRIPT_TIMEOUT_MS = 2500;

export interface Invocation {
  keys: readonly Buffer[];
  args: readonly Buffer[];
  timeoutMs: number;
  /** Serves `redis.call`. It returns an error reply instead of throwing it. */
  call(request: Buffer[]): Reply;
}

/** Returns the time limit of a script whose keys have this many members, which may be 0. */
export function scriptTimeoutMs(memberCount: number, keyCount: number): number {
  const neededMs = Math.max(Math.floor(memberCount / MEMBERS_PER_MS), keyCount * MS_PER_KEY);
  return Math.min(Math.max(neededMs, SCRIPT_TIMEOUT_MS), MAX_SCRIPT_TIMEOUT_MS);
}

export function timeLimitError(timeoutMs: number): LimitError {
  return stoppedScriptError(`its time limit of ${timeoutMs} ms`);
}

export function memoryLimitError(): LimitError {
  const limit = `${MAX_HEAP_BYTES / 2 ** 20} MiB`;
  return stoppedScriptError(`its memory limit of ${limit}, or nested too deeply`);
}

function stoppedScriptError(limit: string): LimitError {
  return new LimitError(`ERR the script has exceeded ${limit}, and has changed nothing`);
}
