/**
 * Replaces a working link that is not protected as the definition says, after an upgrade or an edit of `encrypt`.
 *
 * A new link costs the redundancy for a moment, and one that cannot connect would cost it for good. So a link in clear
 * text stays until a trial has shown that encrypted packets pass, and the operator hears why it stays. That is no
 * fallback: whenever the legs pair again, they do so with encryption or not at all.
 */
import type { Millis } from '../../../lib/ids.ts';
import type { MirrorProblem } from '../../../mirror/leg-state.ts';
import { hasLiveLink } from '../../../mirror/next-task.ts';
import type { Situation } from '../../../mirror/situation.ts';
import { daemonsOn } from '../../questions/encryption.ts';
import { type MirrorWorld, problemOf } from './mirror-world.ts';

const TRY_AGAIN_MS: Millis = 10_000;

type Phase = { readonly kind: 'idle'; readonly untilMs: Millis } | { readonly kind: 'changing' };

export class ChangeOver {
  /** Why the link is still in clear text. */
  failure: MirrorProblem | null = null;
  readonly #world: MirrorWorld;
  readonly #replaceLink: (pairing: number) => Promise<void>;
  #phase: Phase = { kind: 'idle', untilMs: 0 };

  constructor(world: MirrorWorld, replaceLink: (pairing: number) => Promise<void>) {
    this.#world = world;
    this.#replaceLink = replaceLink;
  }

  /** Call it after each step. */
  observe(situation: Situation): void {
    const { standing, facts, demand, now } = situation;
    const isLive = facts.link !== null && hasLiveLink(situation);
    if (!isLive || standing.isPairingEncrypted === standing.encrypts) this.failure = null;
    else if (demand === 'none' && this.#phase.kind === 'idle' && now >= this.#phase.untilMs)
      this.#change(situation, facts.link.pairing).catch(this.#world.crash);
  }

  async #change({ standing }: Situation, pairing: number): Promise<void> {
    const { node, clock, tryEncryption } = this.#world;
    this.#phase = { kind: 'changing' };
    // This leaves the step that has called `observe`.
    await clock.after(0);
    try {
      // The next link may take any interconnect, and it goes on to the next one by itself.
      const trials = node.config.interconnects
        .flatMap((over) => (standing.encrypts && daemonsOn(node, standing.peer, over)) || [])
        .map((daemons) => tryEncryption(standing.peer, daemons));
      if (trials.length > 0)
        await Promise.any(trials).catch(({ errors }: AggregateError) => Promise.reject(errors[0]));
      this.failure = null;
      await this.#replaceLink(pairing);
    } catch (error) {
      const problem = problemOf(error);
      // A peer that does not answer is an alert of its own.
      if (problem.code !== 'NODE_UNANSWERED') this.failure = problem;
    }
    this.#phase = { kind: 'idle', untilMs: clock.now() + TRY_AGAIN_MS };
  }
}
