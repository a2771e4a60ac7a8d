/**
 * Decides when a program's words may enter an outcome. From there they reach the Raft log, the history, alerts and
 * reports, which more people can read than the program's data.
 *
 * Any program may print what its clients have sent, and no filter can recognise that. So it is quoted only while it has
 * had nothing from a client: during a start that follows no crash, until it listens. A recovery from a crash replays
 * what clients have sent. At all other times, an outcome has the status or the signal, and points to `holdfast logs`.
 */
import type { Clock } from '../../lib/clock.ts';
import type { Epoch, Millis } from '../../lib/ids.ts';
import { processesBelow } from '../../linux/process/cgroup.ts';
import type { Outcome } from '../agent.ts';
import { type Action, keyOf } from '../base-agent.ts';
import { ClientWatch } from './client-watch.ts';

export type MayQuote = () => boolean;

type Resource = Pick<Action, 'group' | 'name' | 'epoch' | 'clean'>;
/** What the runs of this epoch have left for the next start. A run that ends while it is `serving` has crashed. */
type Legacy = 'nothing' | 'serving' | 'unfinished-work';

type Program = {
  /** Its processes now. Null: the start ends as soon as the program takes a client's request. */
  readonly processes: (() => readonly number[]) | null;
  /** It has no probe, so its start succeeds before it has even read its settings. */
  readonly isUnprobed?: boolean;
};

/** For this long after the start of such a program, its exit still counts as a failed start. */
const UNPROBED_START_MS: Millis = 1_000;

export class Quoting {
  readonly #clock: Clock;
  readonly #known = new Map<string, { readonly epoch: Epoch; readonly legacy: Legacy }>();
  readonly #watches = new Map<string, ClientWatch>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs a start. `mayQuote` is false afterwards, and `mayQuoteExit` at most `UNPROBED_START_MS` later. */
  async start(
    resource: Resource,
    { processes, isUnprobed = false }: Program,
    work: (mayQuote: MayQuote, mayQuoteExit: MayQuote) => Promise<Outcome>,
  ): Promise<Outcome> {
    const key = keyOf(resource);
    this.#watches.get(key)?.end();
    const watch = new ClientWatch(this.#clock, this.#legacyOf(resource) === 'nothing');
    this.#watches.set(key, watch);
    if (processes !== null) watch.begin(processes);
    let isStarting = true;
    let hasStarted = false;
    try {
      const outcome = await work(
        () => isStarting && watch.isUntouched,
        () => watch.isUntouched,
      );
      hasStarted = outcome.status === 0;
      return outcome;
    } finally {
      isStarting = false;
      if (hasStarted && isUnprobed && watch.isUntouched)
        void this.#settle(resource, watch, processes);
      else {
        if (hasStarted) this.noteServing(resource);
        else if (!watch.isUntouched) this.#note(resource, 'unfinished-work');
        watch.end();
      }
    }
  }

  /** A program that has ended by now, and has never listened, has not served. */
  async #settle(resource: Resource, watch: ClientWatch, processes: Program['processes']) {
    if (!(await watch.wait(UNPROBED_START_MS))) return;
    if (!watch.isUntouched || processes?.().length !== 0) this.noteServing(resource);
    watch.end();
  }

  /** For a program that this daemon has not started. */
  noteServing(resource: Resource): void {
    this.#note(resource, 'serving');
  }

  /** A recovery that is stopped gracefully is still unfinished. */
  noteGracefulStop(resource: Resource): void {
    this.#watches.get(keyOf(resource))?.end();
    if (this.#legacyOf(resource) === 'serving') this.#note(resource, 'nothing');
  }

  #legacyOf(resource: Resource): Legacy {
    const known = this.#known.get(keyOf(resource));
    if (known?.epoch === resource.epoch) return known.legacy;
    return resource.clean === false ? 'unfinished-work' : 'nothing';
  }

  #note(resource: Resource, legacy: Legacy): void {
    this.#known.set(keyOf(resource), { epoch: resource.epoch, legacy });
  }
}

/** For `Quoting.start`. */
export function processesOf(cgroup: string | null | undefined): readonly number[] {
  return cgroup ? processesBelow(cgroup) : [];
}
