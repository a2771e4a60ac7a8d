/** Makes a test double's path pause or fail, as `FenceLab.strike` asks. */
export class Pausable {
  isLost = false;
  #over: Promise<void> | null = null;

  /** Returns the end of the fault. */
  async strike(fault: 'pause' | 'loss'): Promise<() => Promise<void>> {
    const { promise, resolve } = Promise.withResolvers<void>();
    if (fault === 'pause') this.#over = promise;
    else this.isLost = true;
    return async () => {
      [this.#over, this.isLost] = [null, false];
      resolve();
    };
  }

  /** Resolves when a command gets through. */
  async passed(): Promise<void> {
    await this.#over;
  }
}
