/**
 * Keeps a stale leg from being exported until the operator's command `before-copy` has succeeded. The command runs once
 * each time the leg has become stale. It never runs on a half-copied leg, where it might replace a good snapshot.
 */
import type { MirrorName } from '../../../cluster/mirror.ts';
import type { Millis } from '../../../lib/ids.ts';
import type { MirrorProblem } from '../../../mirror/leg-state.ts';
import type { MirrorPort } from '../../../mirror/port.ts';
import type { Standing as MirrorStanding } from '../../../mirror/situation.ts';
import { type MirrorWorld, problemOf } from './mirror-world.ts';

const AGAIN_AFTER_MS: Millis = 10_000;
const RUNS: MirrorProblem = { code: 'MIRROR_BUSY', detail: 'its command before-copy still runs' };

type Run =
  | { readonly kind: 'none' }
  | { readonly kind: 'running'; readonly stop: AbortController }
  /** The mark tells this time of staleness from the next one, in case this daemon sees nothing in between. */
  | { readonly kind: 'succeeded'; readonly mark: number | null }
  | { readonly kind: 'failed'; readonly againAtMs: Millis };

/** A replicated database has these too. */
type Standing = Pick<MirrorStanding, 'isStale' | 'beforeCopy' | 'mark' | 'peer'> & {
  readonly leg: { readonly device: string; readonly label: { readonly node: string } } | null;
};

type World = Pick<MirrorWorld, 'clock' | 'logger' | 'crash'>;

export class BeforeCopy {
  /** Why the last run has failed. It stays while the next one runs, so that the alert does not come and go. */
  failure: MirrorProblem | null = null;
  readonly #world: World;
  readonly #name: MirrorName;
  readonly #port: Pick<MirrorPort, 'runBeforeCopy'>;
  #run: Run = { kind: 'none' };

  constructor(world: World, name: MirrorName, port: Pick<MirrorPort, 'runBeforeCopy'>) {
    this.#world = world;
    this.#name = name;
    this.#port = port;
  }

  /** Call it whenever the log may have changed. */
  observe({ isStale, beforeCopy, mark }: Standing): void {
    const isOutdated = this.#run.kind === 'succeeded' && this.#run.mark !== mark;
    if (!isStale || beforeCopy === null || isOutdated) this.reset();
  }

  /** Also kills a command that runs. */
  reset(): void {
    if (this.#run.kind === 'running') this.#run.stop.abort();
    this.#run = { kind: 'none' };
    this.failure = null;
  }

  /** Why the leg must not be exported yet. Null: it may. It begins the command if that is due. */
  obstacle(standing: Standing): MirrorProblem | null {
    this.observe(standing);
    const { isStale, beforeCopy: argv, leg, mark, peer } = standing;
    const run = this.#run;
    if (!isStale || argv === null || leg === null || run.kind === 'succeeded') return null;
    if (
      run.kind === 'none' ||
      (run.kind === 'failed' && this.#world.clock.now() >= run.againAtMs)
    ) {
      const environment = {
        HOLDFAST_GROUP: this.#name.group,
        HOLDFAST_RESOURCE: this.#name.resource,
        HOLDFAST_NODE: leg.label.node,
        HOLDFAST_DEVICE: leg.device,
        HOLDFAST_SOURCE: peer,
      };
      this.#perform(argv, environment, mark).catch(this.#world.crash);
    }
    return this.failure ?? RUNS;
  }

  async #perform(
    argv: readonly string[],
    environment: Readonly<Record<string, string>>,
    mark: number | null,
  ): Promise<void> {
    const { clock, logger } = this.#world;
    const stop = new AbortController();
    this.#run = { kind: 'running', stop };
    const failure = await this.#port
      .runBeforeCopy({ argv, environment }, stop.signal)
      .then(() => null, problemOf);
    if (stop.signal.aborted) return;
    const facts = { ...this.#name, task: 'before-copy' };
    if (failure === null) logger.info('mirror', facts);
    else if (failure.detail !== this.failure?.detail)
      logger.warn('mirror', { ...facts, ...failure });
    this.failure = failure;
    const againAtMs = clock.now() + AGAIN_AFTER_MS;
    this.#run = failure === null ? { kind: 'succeeded', mark } : { kind: 'failed', againAtMs };
  }
}
