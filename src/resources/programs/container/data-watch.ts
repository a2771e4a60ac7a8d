/**
 * Watches whether one container has data that would stay behind, and keeps the engine from deleting them.
 *
 * No such container is started. But a daemon may adopt one or find its remains, and an edit may take a path out of
 * `disposable`. So the engine is asked what the container really has. That happens beside the agent's actions, because
 * an engine that hangs must not fail a monitor.
 */
import type { Clock } from '../../../lib/clock.ts';
import type { Millis } from '../../../lib/ids.ts';
import { SingleFlight } from '../../../linux/single-flight.ts';
import { OK, type Outcome } from '../../agent.ts';
import { outcomeOf } from '../../outcome.ts';
import { inspectorOf } from './inspection.ts';
import { movingMounts, placesText, type Subject, strandedIn } from './stranded.ts';

/** Somebody may prune what keeps the data, so it is made again. */
const KEEP_AGAIN_MS: Millis = 30_000;

type Options = {
  readonly clock: Clock;
  readonly log: (line: string) => void;
  /** The container's name. */
  readonly name: string;
};

/**
 * - `unknown`: an earlier daemon may have left a container.
 * - `launched`: this daemon has judged the definition and started the container, but has not asked the engine yet.
 * - `safe`: there is no container, or all its data move or are `disposable`.
 * - `stranded`: some would stay behind.
 *
 * An answer holds only for its `premises`.
 */
type State =
  | { readonly kind: 'unknown' }
  | { readonly kind: 'launched' | 'safe'; readonly premises: string }
  | {
      readonly kind: 'stranded';
      readonly premises: string;
      readonly finding: string;
      readonly atMs: Millis;
    };

/** What the verdict depends on, and an edit can change while the container runs. */
function premisesOf(subject: Subject): string {
  return JSON.stringify([subject.parameters.disposable, movingMounts(subject)]);
}

export class DataWatch {
  readonly #options: Options;
  readonly #flights = new SingleFlight<Outcome>();
  #state: State = { kind: 'unknown' };
  /** Counts the starts, so that a late answer about an earlier container is dropped. */
  #launches = 0;
  #logged = '';

  constructor(options: Options) {
    this.#options = options;
  }

  /** Why the container must not end. Null: no reason. Undefined: the engine has not answered yet. */
  get finding(): string | null | undefined {
    const state = this.#state;
    if (state.kind === 'unknown') return undefined;
    return state.kind === 'stranded' ? state.finding : null;
  }

  noteLaunch(subject: Subject): void {
    this.#launches += 1;
    this.#state = { kind: 'launched', premises: premisesOf(subject) };
  }

  /** Renews an old answer in the background. */
  glance(subject: Subject): void {
    const state = this.#stateFor(subject);
    const isRecent =
      state.kind === 'stranded' && this.#options.clock.now() < state.atMs + KEEP_AGAIN_MS;
    if (state.kind !== 'safe' && !isRecent) void this.#look(subject);
  }

  /** Succeeds when the container may end or be removed, and no data go with it. Usually that is known already. */
  async secure(subject: Subject): Promise<Outcome> {
    const { kind } = this.#stateFor(subject);
    return kind === 'launched' || kind === 'safe' ? OK : await this.#look(subject);
  }

  #stateFor(subject: Subject): State {
    const state = this.#state;
    const holds = state.kind !== 'unknown' && state.premises === premisesOf(subject);
    return holds ? state : { kind: 'unknown' };
  }

  #look(subject: Subject): Promise<Outcome> {
    return this.#flights.ask(`${this.#launches} ${premisesOf(subject)}`, async () => {
      const outcome = await outcomeOf(() => this.#inspectAndKeep(subject));
      if (outcome.status !== 0)
        this.#logOnce(`cannot secure the data of ${this.#options.name}: ${outcome.detail}`);
      return outcome;
    });
  }

  async #inspectAndKeep(subject: Subject): Promise<Outcome> {
    const { clock, name } = this.#options;
    const [launches, premises] = [this.#launches, premisesOf(subject)];
    const container = await inspectorOf(subject.parameters).container(name);
    const places = container === null ? [] : await strandedIn(container, subject);
    if (launches !== this.#launches) return OK;
    if (container === null || places.length === 0) {
      this.#state = { kind: 'safe', premises };
      return OK;
    }
    const finding = `${placesText(places)} would stay behind on ${subject.node}`;
    this.#state = { kind: 'stranded', premises, finding, atMs: clock.now() };
    const keeper = await container.keep(places);
    if (keeper !== null) this.#logOnce(`${keeper} keeps ${placesText(places)}`);
    return OK;
  }

  #logOnce(line: string): void {
    if (line !== this.#logged) this.#options.log(line);
    this.#logged = line;
  }
}
