/**
 * Loads the kernel modules of a layer on a standby, so that a takeover neither waits for them nor misses them.
 *
 * A missing module is only a warning, because a standby does not read the disk, and so cannot know whether the layer
 * needs it. The usual cause is an upgrade that has removed the modules of the running kernel.
 */
import type { Millis } from '../../lib/ids.ts';
import { OK, type Outcome } from '../agent.ts';
import type { StackHost } from './host.ts';

const AGAIN_MS: Millis = 30_000;

export class ModuleCheck {
  readonly #host: StackHost;
  #last: Outcome = OK;
  #state:
    | { readonly kind: 'due'; readonly atMs: Millis }
    | { readonly kind: 'loading' | 'loaded' } = { kind: 'due', atMs: 0 };

  constructor(host: StackHost) {
    this.#host = host;
  }

  /** Answers with the last result. It loads in the background, because a slow modprobe must not cost eligibility. */
  glance(modules: readonly string[], now: Millis): Outcome {
    if (this.#state.kind === 'due' && now >= this.#state.atMs) void this.#load(modules, now);
    return this.#last;
  }

  async #load(modules: readonly string[], now: Millis): Promise<void> {
    this.#state = { kind: 'loading' };
    const missing = await this.#host.missingModule(modules);
    this.#state = missing === null ? { kind: 'loaded' } : { kind: 'due', atMs: now + AGAIN_MS };
    this.#last =
      missing === null
        ? OK
        : { ...OK, code: 'KERNEL_MODULE_MISSING', detail: `cannot load ${missing}`, missing };
  }
}
