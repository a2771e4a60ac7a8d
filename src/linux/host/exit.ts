/**
 * Ends this process at once. `process.exit` first waits for every thread of the pool, and one of them may wait for a
 * name server or a full pipe. Reference: _exit(2).
 */
import { cLibrary } from '../native.ts';

/** Runs no listener of `exit`. */
export function exitAtOnce(status: number): never {
  try {
    cLibrary().exit(status);
  } catch {
    // Native calls do not work on this machine.
  }
  process.exit(status);
}
