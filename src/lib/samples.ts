/** The newest few measurements of one delay. Their median ignores a single outlier. */
const KEPT = 5;

export function withSample(samples: readonly number[], sample: number): readonly number[] {
  return [...samples, sample].slice(-KEPT);
}

/** The lower median. 0 without samples. */
export function median(samples: readonly number[]): number {
  return samples.toSorted((a, b) => a - b)[(samples.length - 1) >> 1] ?? 0;
}
