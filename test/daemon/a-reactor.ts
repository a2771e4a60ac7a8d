/** A reactor with one deadline, and the events that it gave. */
import type { NodeEvent } from '../../src/daemon/events.ts';
import { Reactor, type ReactorOptions } from '../../src/daemon/reactor.ts';
import type { VirtualClock } from '../tools/simulation/virtual-clock.ts';

/** It is started. `handled` leaves out `start` and `turn-ended`. */
export function aReactor(
  options: Partial<ReactorOptions> & Pick<ReactorOptions, 'clock'>,
  deadlineMs = Infinity,
) {
  const handled: NodeEvent[] = [];
  const reactor: Reactor = new Reactor({
    step: (event) => {
      if (event.kind === 'deadline') reactor.wakeAt(Infinity);
      if (event.kind !== 'start' && event.kind !== 'turn-ended') handled.push(event);
    },
    wallMs: () => 0,
    lateMs: 20,
    drainRounds: 0,
    crash: (error) => {
      throw error;
    },
    ...options,
  });
  reactor.wakeAt(deadlineMs);
  reactor.start();
  return { reactor, handled };
}

/**
 * What a loop does that is frozen over its deadline, by name and in order; `mail` that waits in a socket is seen by the
 * process a turn after it goes on.
 */
export async function thawed(
  clock: VirtualClock,
  drainRounds: number,
  { mail = false, beats = false } = {},
): Promise<readonly string[]> {
  const host = clock.host();
  const { reactor, handled } = aReactor({ clock: host.clock, drainRounds }, clock.now() + 100);
  await clock.advance(50);
  host.freeze();
  await clock.advance(500);
  if (mail) host.run(() => clock.schedule(0, () => reactor.post({ kind: 'leave' })));
  host.thaw();
  await clock.advance(50);
  reactor.stop();
  return handled.map(({ kind }) => kind).filter((kind) => beats || kind !== 'beat');
}
