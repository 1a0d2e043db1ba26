import { HOUR_MS, MINUTE_MS, SECOND_MS, skipTime, sleep } from "../virtual_time.ts";

/** By then, the registers from before the full hour have expired, so a repair pass can end. */
const PAST_THE_HOUR_MS = 12 * MINUTE_MS;

/** Enough for a sweep, a repair pass, a round of heartbeats and a garbage collection. */
const RUNNING_MS = 8 * SECOND_MS;

/** Skips to shortly after a later full hour, and lets the nodes run for a few seconds. */
export async function skipHours(count: number): Promise<void> {
  skipTime(count * HOUR_MS + PAST_THE_HOUR_MS - (Date.now() % HOUR_MS));
  await sleep(RUNNING_MS);
}

/** Skips to shortly before the next full hour, and returns that hour. */
export function approachHour(leadMs: number): number {
  const hour = Math.ceil(Date.now() / HOUR_MS) * HOUR_MS;
  skipTime(hour - leadMs - Date.now());
  return hour;
}

/** Skips the time for which the repair passes that began on the full hour wait for the sweep. */
export function skipToSweep(): Promise<void> {
  return skipHours(0);
}

/** Lets the nodes run in each of the next hours. */
export async function passHours(count: number): Promise<void> {
  for (let hour = 0; hour < count; hour++) {
    await skipHours(1);
  }
}
