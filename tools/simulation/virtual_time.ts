// Deterministic execution, in the style of FoundationDB's simulator.
//
// The simulated network and disks are built on timers, so timers and `Math.random` decide the
// course of a run. Both are replaced here. The clock jumps from one timer to the next, so minutes
// pass in a moment and the same seed always produces the same run.
//
// The store draws its writer id when the process starts, so each run resets it. The id affects the
// routing digest, which is sent as a varint, and a message that is a byte shorter crosses a narrow
// link sooner. Store ids and change feed epochs may stay random, because their random parts have a
// fixed length and are only compared for equality.
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { DEADLINE_GRACE_MS } from "@dnd/api";
import { Deadline, setTimerSource } from "@dnd/async";
import { ClientRequest } from "@dnd/replication";
import { INVARIANT_CHANNEL, resetWriterId } from "@dnd/store/replica";
import { type Clock, install } from "@sinonjs/fake-timers";
import { InvariantViolation } from "./invariant_violation.ts";
import { seededRandom } from "./prng.ts";

export const SECOND_MS = 1_000;
export const MINUTE_MS: number = 60 * SECOND_MS;
export const HOUR_MS: number = 60 * MINUTE_MS;
export const DAY_MS: number = 24 * HOUR_MS;
export const YEAR_MS: number = 365 * DAY_MS;

/** The time at which every run starts. The date is arbitrary, but scenarios rely on a full hour. */
const START_TIME_MS = Date.UTC(2030, 0);

const realSetImmediate = setImmediate;

let activeClock: Clock | undefined;
let fatalErrors: unknown[] = [];
let settingsRandom = Math.random;

/** Picks a setting from a separate sequence, which leaves the faults and delays of a seed alone. */
export function pickSetting<T>(choices: readonly T[]): T {
  return choices[Math.floor(settingsRandom() * choices.length)] as T;
}

/**
 * Runs a program with a virtual clock and seeded random numbers. It replaces the timers, clocks and
 * `Math.random` of the whole process, so only one program can run at a time.
 *
 * @throws {Error} if the program waits while no timer is pending; also whatever the program throws
 */
export async function inVirtualTime<T>(seed: number, program: () => Promise<T>): Promise<T> {
  const realRandom = Math.random;
  Math.random = seededRandom(seed);
  resetWriterId(seededRandom(seed));
  settingsRandom = seededRandom(~seed);
  setTimerSource(globalThis);
  const clock = install({
    now: START_TIME_MS,
    toFake: [
      "setTimeout",
      "clearTimeout",
      "setInterval",
      "clearInterval",
      "setImmediate",
      "clearImmediate",
      "Date",
      "performance",
    ],
  });

  activeClock = clock;
  fatalErrors = [];

  // A node survives a violated assertion like any other error, so each step looks for one.
  const onViolation = (error: unknown) => {
    endSimulation(new InvariantViolation((error as Error).message));
  };
  subscribe(INVARIANT_CHANNEL, onViolation);

  try {
    const result = program();
    let isSettled = false;
    const markSettled = () => {
      isSettled = true;
    };
    result.then(markSettled, markSettled);

    // `clock.runAllAsync` would wait for a real timeout between timers, which is far slower.
    await drainMicrotasks();
    while (!isSettled && fatalErrors.length === 0) {
      if (clock.countTimers() === 0) {
        throw new Error("Deadlock: the simulated program is waiting, but no timer is pending");
      }
      clock.next();
      await drainMicrotasks();
    }
    if (fatalErrors.length > 0) {
      throw fatalErrors[0];
    }
    return await result;
  } finally {
    unsubscribe(INVARIANT_CHANNEL, onViolation);
    clock.uninstall();
    Math.random = realRandom;
  }
}

/** Fails the running program after this step. Unlike a `throw`, no node can catch that. */
export function endSimulation(error: unknown): void {
  fatalErrors.push(error);
}

/** Waits on the virtual clock when called inside {@linkcode inVirtualTime}. */
export function sleep(delayMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, delayMs));
}

/**
 * Skips idle time, as if all processes had been paused: each timer that is due fires only once.
 * Unlike a step of the wall clocks, this gives the nodes no reason to doubt the time.
 */
export function skipTime(durationMs: number): void {
  activeClock?.jump(durationMs);
}

/** Like `AbortSignal.timeout`, whose timer is internal to Node.js and so cannot be replaced. */
export function abortAfter(delayMs: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), delayMs);
  return controller.signal;
}

/** Returns a request that times out after exactly this long, and shares no deadline with others. */
export function requestWithin(timeoutMs: number, attempt?: number): ClientRequest {
  const deadline = new Deadline({ timeoutMs, graceMs: DEADLINE_GRACE_MS });
  return new ClientRequest({ timeoutMs, deadline, attempt });
}

/** Polls a condition. Resolves to whether it became true before the timeout. */
export async function waitUntil(
  condition: () => boolean,
  { timeoutMs, intervalMs }: { timeoutMs: number; intervalMs: number },
): Promise<boolean> {
  const deadline = Date.now() + timeoutMs;

  while (!condition()) {
    if (Date.now() >= deadline) {
      return false;
    }
    await sleep(intervalMs);
  }
  return true;
}

function drainMicrotasks(): Promise<void> {
  return new Promise((resolve) => realSetImmediate(resolve));
}
