// Writes begin at a fixed rate, whether or not earlier ones have ended. Otherwise, a system that
// leaves its calls unanswered would get fewer of them, and so have fewer failures.
import { setTimeout } from "node:timers/promises";
import { withTimeout } from "@dnd/async";
import { eventually } from "@dnd/harness";
import type { Writer } from "./systems/system.ts";

const INTERVAL_MS = 100;

/** Some clients wait forever by default, which no application does. */
const CALL_TIMEOUT = { timeoutMs: 5000 };

/** Times count from the start of the fault, and are negative before it. */
export interface Write {
  key: string;
  dueAtMs: number;
  endedAtMs: number;
  /** Absent if the write was acknowledged. */
  error?: string;
}

export interface Schedule {
  /** When the fault starts, by `performance.now()`. */
  faultAt: number;
  faultMs: number;
}

/** Writes new keys from now until the fault is due to end. Each key is also its own value. */
export async function sendWrites(
  writer: Writer,
  prefix: string,
  { faultAt, faultMs }: Schedule,
): Promise<Write[]> {
  const now = () => Math.round(performance.now() - faultAt);

  async function send(key: string, dueAtMs: number): Promise<Write> {
    try {
      await withTimeout(Promise.resolve(writer.put(key, key)), CALL_TIMEOUT);
      return { key, dueAtMs, endedAtMs: now() };
    } catch (error) {
      return { key, dueAtMs, endedAtMs: now(), error: String(error) };
    }
  }

  const writes: Promise<Write>[] = [];
  // Without a random phase, the calls of all writers would arrive in bursts.
  const firstAtMs = now() + Math.floor(Math.random() * INTERVAL_MS);
  for (let dueAtMs = firstAtMs; dueAtMs < faultMs; dueAtMs += INTERVAL_MS) {
    await setTimeout(Math.max(0, dueAtMs - now()));
    writes.push(send(`${prefix}/${writes.length}`, dueAtMs));
  }
  return Promise.all(writes);
}

export function isAcknowledged({ error }: Write): boolean {
  return error === undefined;
}

/** A read that fails is repeated, so only an answer can show that a write is lost. */
export async function findLostKeys(writer: Writer, writes: Write[]): Promise<string[]> {
  const lostKeys: string[] = [];

  for (const { key } of writes.filter(isAcknowledged)) {
    const read = () => withTimeout(Promise.resolve(writer.get(key)), CALL_TIMEOUT);
    if ((await eventually(read)) !== key) {
      lostKeys.push(key);
    }
  }
  return lostKeys;
}
