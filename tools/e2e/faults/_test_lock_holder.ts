// A process that competes for a lock, and increments the counter of its parent while it holds it.
// Its arguments are the URLs of the nodes.
import { once } from "node:events";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { createClient, type Lock } from "@dnd/client";

export type HolderMessage =
  | { type: "read"; token: string }
  | { type: "write"; token: string; value: number }
  | { type: "refused"; token: string; request: "read" | "write"; wasAborted: boolean };

export interface CounterResponse {
  isRefused: boolean;
  value: number;
  /** The holder must send itself this signal before it continues. */
  fault?: "SIGSTOP" | "SIGKILL";
}

const TTL_MS = 3000;
const INCREMENTS_PER_TURN = 10;
const WORK_MS = 20;

async function request(
  lock: Lock,
  message: Exclude<HolderMessage, { type: "refused" }>,
): Promise<CounterResponse> {
  process.send?.(message);
  const [response] = (await once(process, "message")) as [CounterResponse];

  if (response.isRefused) {
    const { token, signal } = lock;
    process.send?.({ type: "refused", token, request: message.type, wasAborted: signal.aborted });
  }
  if (response.fault !== undefined) {
    process.kill(process.pid, response.fault);
  }
  return response;
}

process.on("disconnect", () => process.exit());
const dnd = createClient({ urls: process.argv.slice(2), inOrder: true });

while (true) {
  {
    await using lock = await dnd.lock("locks/counter", { ttlMs: TTL_MS });
    const { token } = lock;

    for (let count = 0; count < INCREMENTS_PER_TURN && !lock.signal.aborted; count++) {
      const { value } = await request(lock, { type: "read", token });
      await request(lock, { type: "write", token, value: value + 1 });
      await setTimeout(WORK_MS);
    }
  }
  // Give the other processes a chance.
  await setTimeout(INCREMENTS_PER_TURN * WORK_MS);
}
