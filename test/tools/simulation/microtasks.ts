/**
 * Runs all microtasks that are queued, and all that those queue; nothing where one of them is running.
 * Node's own way there, `nextTick` from the last one, takes a twelfth of a simulation's time.
 */
import { setFlagsFromString } from 'node:v8';

export const playOut = checkpoint();

function checkpoint(): () => void {
  setFlagsFromString('--allow-natives-syntax');
  try {
    return new Function('%PerformMicrotaskCheckpoint()') as () => void;
  } finally {
    setFlagsFromString('--no-allow-natives-syntax');
  }
}
