/**
 * Keeps one image ready on this node, so that a failover never waits for a registry.
 *
 * A call to an engine is too expensive for each preflight check. So a check answers with the last result, and renews an
 * old result in the background. An image that the node has is never pulled again.
 */

import type { Clock } from '../../../lib/clock.ts';
import type { Millis } from '../../../lib/ids.ts';
import { withDeadline } from '../../../linux/deadline.ts';
import { run } from '../../../linux/process/run.ts';
import { SingleFlight } from '../../../linux/single-flight.ts';
import { OK, type Outcome } from '../../agent.ts';
import { failed, outcomeOf } from '../../outcome.ts';
import type { Engine } from './engines.ts';
import { ASK_TIMEOUT_MS, type Inspector, lastOutput } from './inspection.ts';

const KEEP_GOOD_MS: Millis = 30_000;
const KEEP_BAD_MS: Millis = 3_000;
const PULL_TIMEOUT_MS: Millis = 3_600_000;
const PULL_WAIT_MS: Millis = 1_000;
const PULL_PAUSE_MS: Millis = 60_000;

type Options = {
  readonly clock: Clock;
  readonly log: (line: string) => void;
  readonly engine: Engine;
  readonly inspector: Inspector;
  readonly image: string;
};

export class ImageSupply {
  /** What `Engine.info` printed last. */
  info = '';
  /** What the image has declared when it was last found. */
  volumes: readonly string[] = [];
  readonly #options: Options;
  readonly #flights = new SingleFlight<Outcome>();
  #last: Outcome | null = null;
  /** The pull of `obtain`, until a caller has heard its result. */
  #awaited: Promise<Outcome> | null = null;
  #nextLookMs: Millis = 0;
  #nextPullMs: Millis = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Whether the engine answers and has the image. Begins a pull if the image is missing. */
  async check(): Promise<Outcome> {
    const { clock } = this.#options;
    if (clock.now() >= this.#nextLookMs) void this.#look();
    const outcome = this.#last ?? (await this.#look());
    if (outcome.code === 'IMAGE_MISSING' && clock.now() >= this.#nextPullMs) void this.#pull();
    return outcome;
  }

  /** Waits for the pull. An owner needs that when a new definition names another image. */
  async require(): Promise<Outcome> {
    const outcome = this.#last?.status === 0 ? this.#last : await this.#look();
    return outcome.code === 'IMAGE_MISSING' ? await this.#pull() : outcome;
  }

  /** Reads the image again, because its tag may have moved since the last check. Pulls nothing. */
  async inspect(): Promise<Outcome> {
    const { inspector, image } = this.#options;
    const volumes = await inspector.imageVolumes(image);
    if (volumes === null) return failed('IMAGE_MISSING', image);
    this.volumes = volumes;
    return OK;
  }

  /** Before an edit stops the old container: pulls a missing image, and says so if that takes a while. */
  async obtain(): Promise<Outcome> {
    const { clock, image } = this.#options;
    const present = await this.inspect();
    if (present.status === 0) return present;
    this.#awaited ??= this.#pull();
    const pulling = this.#awaited;
    const late = () => failed('IMAGE_PULLING', image);
    const outcome = await withDeadline({
      clock,
      timeoutMs: PULL_WAIT_MS,
      work: () => pulling,
      late,
    });
    if (outcome.code !== 'IMAGE_PULLING') this.#awaited = null;
    return outcome;
  }

  forget(): void {
    this.#last = null;
  }

  #look(): Promise<Outcome> {
    return this.#flights.ask('look', async () => {
      this.#last = await outcomeOf(() => this.#askEngine());
      const keepMs = this.#last.status === 0 ? KEEP_GOOD_MS : KEEP_BAD_MS;
      this.#nextLookMs = this.#options.clock.now() + keepMs;
      return this.#last;
    });
  }

  async #askEngine(): Promise<Outcome> {
    const info = await run(this.#options.engine.info, { timeoutMs: ASK_TIMEOUT_MS });
    this.info = info.stdout.trim();
    if (info.status !== 0 || this.info === '') {
      return failed('CONTAINER_ENGINE_DOWN', lastOutput(info.stderr));
    }
    return await this.inspect();
  }

  #pull(): Promise<Outcome> {
    const { clock, log, engine, image } = this.#options;
    return this.#flights.ask('pull', async () => {
      const outcome = await outcomeOf(async () => {
        const pulled = await run(engine.pull(image), { timeoutMs: PULL_TIMEOUT_MS, keep: 'end' });
        if (pulled.status !== 0) return failed('IMAGE_MISSING', lastOutput(pulled.stderr));
        return await this.inspect();
      });
      this.#nextPullMs = clock.now() + PULL_PAUSE_MS;
      if (outcome.status === 0) {
        this.#last = OK;
        this.#awaited = null;
      }
      log(outcome.status === 0 ? `pulled ${image}` : `cannot pull ${image}: ${outcome.detail}`);
      return outcome;
    });
  }
}
