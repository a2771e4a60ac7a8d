/** How many requests a block device has finished, and how many it has now. Reference: Documentation/block/stat.rst. */
import { textOf } from '../kernel-files.ts';

type RequestCounts = Readonly<Record<'reads' | 'writes' | 'flushes' | 'inFlight', number>>;

/** `device` is a kernel name, such as `dm-3`. All counts are 0 if it is gone. */
export function requestsOf(device: string): RequestCounts {
  const fields = textOf(`/sys/block/${device}/stat`).split(/\s+/);
  const field = (at: number): number => Number(fields[at] ?? 0);
  return { reads: field(0), writes: field(4), flushes: field(15), inFlight: field(8) };
}
