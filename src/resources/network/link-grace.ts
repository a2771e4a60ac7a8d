/**
 * Puts an address, a virtual MAC or a route back as soon as its device has a link. The network may be in the middle of
 * a restart, so a refusal is tried again too.
 *
 * The owner cannot tell whether a move would help. So it goes on waiting, and the leader decides (`planner/stall.ts`).
 * Only an owner that is also cut off from the other nodes gives up. The other server may need its witness.
 */

import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { findLink } from '../../linux/network/network.ts';
import { linkGraceMs } from '../../planner/stall.ts';
import type { Outcome } from '../agent.ts';
import type { Action } from '../base-agent.ts';
import { failed, outcomeOf } from '../outcome.ts';

const LOOK_EVERY_MS: Millis = 20;
/** After the grace time, the trouble may last for hours. */
const LOOK_SELDOM_MS: Millis = 200;

type Repair = Pick<Action, 'resources' | 'startTimeoutMs' | 'signal' | 'progress' | 'isCutOff'>;

export async function whenLinkIsBack(
  action: Repair,
  {
    clock,
    device,
    find = findLink,
  }: { readonly clock: Clock; readonly device: string; readonly find?: typeof findLink },
  putBack: () => Promise<Outcome>,
): Promise<Outcome> {
  const graceEndsMs = clock.now() + linkGraceMs(action.resources);
  const down = failed('LINK_DOWN', `${device} has no link`);
  for (;;) {
    const found = await find(device);
    action.signal.throwIfAborted();
    const outcome = found?.up === true && found.carrier ? await outcomeOf(putBack) : down;
    const isLate = clock.now() >= graceEndsMs;
    if (outcome.status === 0 || (isLate && action.isCutOff?.() === true)) return outcome;
    const pauseMs = isLate ? LOOK_SELDOM_MS : LOOK_EVERY_MS;
    action.progress?.({ withinMs: pauseMs + action.startTimeoutMs, detail: outcome.detail });
    await clock.after(pauseMs, action.signal);
  }
}
