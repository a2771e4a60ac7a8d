/**
 * Starts the components of a daemon in their written order, and stops them in reverse. If one fails to
 * start, the earlier ones are stopped, and the caller gets the error.
 */
import type { Logger } from '../linux/logger/logger.ts';

export type LifecycleStep = {
  readonly name: string;
  readonly start?: () => Promise<void> | void;
  readonly stop?: () => Promise<void> | void;
};

export class Lifecycle {
  readonly #logger: Logger;
  readonly #started: LifecycleStep[] = [];

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  async start(steps: readonly LifecycleStep[]): Promise<void> {
    for (const step of steps) {
      try {
        await step.start?.();
        this.#started.push(step);
      } catch (error) {
        await this.stop();
        throw error;
      }
    }
  }

  /** Stops every component, also after a failure. It logs failures, and never throws. */
  async stop(): Promise<void> {
    for (let step = this.#started.pop(); step !== undefined; step = this.#started.pop()) {
      try {
        await step.stop?.();
      } catch (error) {
        this.#logger.error('a part did not stop', { part: step.name, error: String(error) });
      }
    }
  }
}
