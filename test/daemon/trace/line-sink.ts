/** A trace sink that passes each line on. It asks for many checkpoints, so that they meet every kind of state. */
import type { TraceSink } from '../../../src/daemon/trace/trace-file.ts';

const STEPS_PER_CHECKPOINT = 499;

export class LineSink implements TraceSink {
  isOpen = false;
  readonly #write: (line: string) => void;
  #steps = 0;

  constructor(write: (line: string) => void) {
    this.#write = write;
  }

  get wantsCheckpoint(): boolean {
    return this.#steps % STEPS_PER_CHECKPOINT === 0;
  }

  begin(checkpoint: string): void {
    this.isOpen = true;
    this.#write(checkpoint);
  }

  append(step: string): void {
    this.#steps += 1;
    this.#write(step);
  }
}
