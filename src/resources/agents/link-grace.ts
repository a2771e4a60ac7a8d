/**
 * Puts an address, a virtual MAC or a route back as soon as its device has a link. The network may be in the middle of
 * a restart, so a refusal is tried again too, until the grace time is over.
 */
import type { Clock } from '../../lib/clock.ts';
import { durationText } from '../../lib/duration.ts';
import type { Millis } from '../../lib/ids.ts';
import { findLink } from '../../system/network/network.ts';
import type { Outcome } from '../agent.ts';
import type { Action } from '../base-agent.ts';
import { failed, outcomeOf } from '../outcome.ts';

/** A copper link negotiates for two to four seconds. */
const DEFAULT_GRACE_MS: Millis = 5_000;
const LOOK_EVERY_MS: Millis = 20;

export async function withinLinkGrace(
  action: Pick<Action, 'resources' | 'startTimeoutMs' | 'signal' | 'progress'>,
  { clock, device }: { readonly clock: Clock; readonly device: string },
  putBack: () => Promise<Outcome>,
): Promise<Outcome> {
  // The resources of a group wait together, so the longest grace holds for all of them.
  const given = action.resources.flatMap(({ parameters }) => parameters['link-grace'] ?? []);
  const graceMs = given.length === 0 ? DEFAULT_GRACE_MS : Math.max(...given.map(Number));
  const untilMs = clock.now() + graceMs;
  action.progress?.({ withinMs: graceMs + action.startTimeoutMs });
  const down = failed('LINK_DOWN', `${device} has no link after ${durationText(graceMs)}`);
  for (;;) {
    const found = await findLink(device);
    action.signal.throwIfAborted();
    const outcome = found?.up === true && found.carrier ? await outcomeOf(putBack) : down;
    if (outcome.status === 0 || clock.now() >= untilMs) return outcome;
    await clock.after(LOOK_EVERY_MS, action.signal);
  }
}
