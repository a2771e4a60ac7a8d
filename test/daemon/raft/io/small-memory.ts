/** LevelDB changes to a new log when its memory is full: here after every few batches. */
import { Level } from 'level';

/** The smallest that LevelDB takes. */
const MEMORY_BYTES = 64 * 1024;

/** For all databases that this process opens from now on. */
export function useSmallMemory(): void {
  const open = Level.prototype.open;
  Level.prototype.open = function (this: Level) {
    return open.call(this, { writeBufferSize: MEMORY_BYTES } as never);
  };
}
