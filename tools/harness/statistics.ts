/** Returns the sample below which `fraction` of the samples lie; 0.99 gives the p99. */
export function percentile(samples: readonly number[], fraction: number): number {
  const sorted = samples.toSorted((a, b) => a - b);
  return sorted[Math.ceil(sorted.length * fraction) - 1] ?? NaN;
}

export function sum(samples: readonly number[]): number {
  return samples.reduce((total, sample) => total + sample, 0);
}

export function median(samples: readonly number[]): number {
  return percentile(samples, 0.5);
}
