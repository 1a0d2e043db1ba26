// What one run of a script is given, and what it may use. The runner imports this module instead of
// the engine, which is loaded on first use.
import { LimitError, type Reply } from "../reply.ts";
import { MAX_HEAP_BYTES } from "./heap.ts";

export const SCRIPT_TIMEOUT_MS = 250;

const LIMITS = {
  time: `its time limit of ${SCRIPT_TIMEOUT_MS} ms`,
  memory: `its memory limit of ${MAX_HEAP_BYTES / 2 ** 20} MiB, or nested too deeply`,
};

export interface Invocation {
  keys: readonly Buffer[];
  args: readonly Buffer[];
  /** Serves `redis.call`. It returns an error reply instead of throwing it. */
  call(request: Buffer[]): Reply;
}

export function stoppedScriptError(limit: keyof typeof LIMITS): LimitError {
  return new LimitError(`ERR the script has exceeded ${LIMITS[limit]}, and has changed nothing`);
}
