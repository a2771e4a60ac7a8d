/** Cuts work on many groups into slices, between which the daemon sends its heartbeats and renews its leases. */

/** The costliest step tries one change against a thousand groups, and takes a few milliseconds. */
export const SLICE = 8;

/** Like `items.map(work)`. `pause` must let the event loop turn. */
export async function mapInSlices<Item, Result>(
  items: readonly Item[],
  work: (item: Item, index: number) => Result,
  pause: () => Promise<unknown>,
): Promise<Result[]> {
  const results: Result[] = [];
  for (const [index, item] of items.entries()) {
    if (index > 0 && index % SLICE === 0) await pause();
    results.push(work(item, index));
  }
  return results;
}
