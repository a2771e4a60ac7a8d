/**
 * Writes a line to the kernel's log. It reaches the console even when no disk can be written any more.
 *
 * Reference: Linux Documentation/ABI/testing/dev-kmsg; printk levels.
 */
import { writeFileSync } from 'node:fs';

const KMSG = '/dev/kmsg';
/** Level 2, critical: shown on the console of a quiet kernel too. */
const CRITICAL = '<2>';

/** Best effort. `line` has no newline. */
export function tellKernel(line: string, path: string = KMSG): void {
  try {
    writeFileSync(path, `${CRITICAL}holdfast: ${line}\n`);
  } catch {
    // Not root, or a container without it; the ordinary log has the line as well.
  }
}
