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
import { ASK_TIMEOUT_MS, type Image, type Inspector, lastOutput } from './inspection.ts';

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
  /** For messages. */
  readonly image: string;
  /** The engine may know the image by any of these. */
  readonly references: readonly string[];
  /** A registry may have it under any of these. */
  readonly sources: readonly string[];
};

export class ImageSupply {
  /** What `Engine.info` printed last. */
  info = '';
  /** What the engine had when it was last asked. */
  found: Image | null = null;
  /** Of the last pull. */
  hasPullFailed = false;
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

  /** Renews an old answer in the background. */
  glance(): void {
    if (this.#options.clock.now() >= this.#nextLookMs) void this.#look();
  }

  /** Whether the engine answers and has the image, by the last look. */
  async recall(): Promise<Outcome> {
    this.glance();
    return this.#last ?? (await this.#look());
  }

  /** Like `recall`, but it begins a pull if the image is missing. */
  async check(): Promise<Outcome> {
    const { clock } = this.#options;
    const outcome = await this.recall();
    if (outcome.code === 'IMAGE_MISSING' && clock.now() >= this.#nextPullMs) void this.#pull();
    return outcome;
  }

  /** Waits for the pull. An owner needs that when a new definition names another image. */
  async require(): Promise<Outcome> {
    const outcome = await this.refresh();
    return outcome.code === 'IMAGE_MISSING' ? await this.#pull() : outcome;
  }

  /** Like `inspect`, but it also reads `info` unless that is known. */
  async refresh(): Promise<Outcome> {
    if (this.#last?.status === 0) return await this.inspect();
    return await this.#look();
  }

  /** Reads the image again, because its tag may have moved since the last check. Pulls nothing. */
  async inspect(): Promise<Outcome> {
    const { inspector, image, references } = this.#options;
    let found: Image | null = null;
    for (const reference of references) found ??= await inspector.image(reference);
    this.found = found;
    return found === null ? failed('IMAGE_MISSING', image) : OK;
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
    const outcome = await this.inspect();
    // This node may need the image after somebody has pulled its tag anew.
    await this.found?.hold();
    return outcome;
  }

  #pull(): Promise<Outcome> {
    const { clock, log, image } = this.#options;
    return this.#flights.ask('pull', async () => {
      const outcome = await outcomeOf(() => this.#pullFromAnySource());
      this.#nextPullMs = clock.now() + PULL_PAUSE_MS;
      this.hasPullFailed = outcome.status !== 0;
      if (outcome.status === 0) {
        this.#last = OK;
        this.#awaited = null;
      }
      log(outcome.status === 0 ? `pulled ${image}` : `cannot pull ${image}: ${outcome.detail}`);
      return outcome;
    });
  }

  async #pullFromAnySource(): Promise<Outcome> {
    const { engine, sources } = this.#options;
    let reason = 'it has not come from a registry';
    for (const source of sources) {
      const pulled = await run(engine.pull(source), { timeoutMs: PULL_TIMEOUT_MS, keep: 'end' });
      if (pulled.status === 0) return await this.inspect();
      reason = lastOutput(pulled.stderr);
    }
    return failed('IMAGE_MISSING', reason);
  }
}
