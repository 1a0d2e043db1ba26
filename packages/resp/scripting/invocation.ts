// What one run of a script is given, and what it may use. The runner imports this module instead of
// the engine, which is loaded on first use.
//
// A script is limited by its work, which is counted in *steps*. A time limit that stops a runaway
// script early would also stop an ordinary one on a slow or busy machine, while a script takes the
// same steps everywhere. The engine cannot count the work inside a library function or a command,
// such as a pattern match that backtracks. `MAX_BLOCKING_MS` (stopwatch.ts) puts an end to that.
import { LimitError, type Reply } from "../reply.ts";
import { MAX_BLOCKING_MS } from "../stopwatch.ts";
import { MAX_HEAP_BYTES } from "./heap.ts";

/** An instruction of Lua's virtual machine is one step, and a command costs about this many. */
export const STEPS_PER_COMMAND = 1000;

const BASE_STEPS = 50_000_000;

/** A script may call commands for each of its keys, arguments and members. */
const STEPS_PER_INPUT_BYTE = 200;

export interface Invocation {
  keys: readonly Buffer[];
  args: readonly Buffer[];
  maxSteps: number;
  /** Serves `redis.call`. It returns an error reply instead of throwing it. */
  call(request: Buffer[]): Reply;
}

/** @param inputBytes the size of the script's keys, of their values and of its arguments */
export function maxStepsFor(inputBytes: number): number {
  return BASE_STEPS + inputBytes * STEPS_PER_INPUT_BYTE;
}

export function stepLimitError(maxSteps: number): LimitError {
  const unit = `a Lua instruction is one, and a command ${STEPS_PER_COMMAND}`;
  return stoppedScriptError(`its limit of ${maxSteps} steps (${unit})`);
}

export function timeLimitError(): LimitError {
  return stoppedScriptError(`its time limit of ${MAX_BLOCKING_MS} ms`);
}

export function memoryLimitError(): LimitError {
  const limit = `${MAX_HEAP_BYTES / 2 ** 20} MiB`;
  return stoppedScriptError(`its memory limit of ${limit}, or nested too deeply`);
}

function stoppedScriptError(limit: string): LimitError {
  return new LimitError(`ERR the script has exceeded ${limit}, and has changed nothing`);
}
