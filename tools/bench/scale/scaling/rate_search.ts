const STEP_FACTOR = 1.15;
const MAX_TRIALS = 25;

export interface LatencyLimits {
  p50Ms: number;
  p99Ms: number;
}

/**
 * Returns the trial with the highest rate that had no failure and kept the latency, if any did.
 *
 * It steps upwards until two rates in a row have missed. A bisection would take one pause of the
 * machine for the limit. If it has no result by then, it starts again at half the rate.
 */
export async function findHighestRate<T extends LatencyLimits & { failedCount: number }>(
  offer: (rate: number) => Promise<T>,
  firstRate: number,
  { p50Ms, p99Ms }: LatencyLimits,
): Promise<T | undefined> {
  let best: T | undefined;
  let rate = firstRate;
  let missesInARow = 0;

  for (let count = 0; count < MAX_TRIALS && rate >= 1; count++) {
    const trial = await offer(rate);
    if (trial.failedCount === 0 && trial.p50Ms <= p50Ms && trial.p99Ms <= p99Ms) {
      best = trial;
      missesInARow = 0;
    } else {
      missesInARow++;
    }

    if (missesInARow < 2) {
      rate *= STEP_FACTOR;
    } else if (best === undefined) {
      rate /= 2;
      missesInARow = 0;
    } else {
      break;
    }
  }
  return best;
}
