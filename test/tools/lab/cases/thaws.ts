/** An owner pauses under a lease that is longer than the unit's `WatchdogSec`. Our own parts must not break P4. */
import { setTimeout as pause } from 'node:timers/promises';
import { DEFAULT_TIMEOUTS } from '../../../../src/cluster/timing.ts';
import { freeze } from '../faults/machine.ts';
import { move } from '../faults/operator.ts';
import type { Round } from '../loop/round.ts';
import type { SiteChoice } from '../loop/site.ts';
import { type Case, schedule } from './case.ts';
import { NATIVE } from './sites.ts';
import { hasAddress, servedAfter, servedElsewhere, viewWhen } from './steps.ts';

const LONG_LEASE: SiteChoice = { ...NATIVE, timeouts: { ...DEFAULT_TIMEOUTS, leaseMs: 18_000 } };
/** The announcements after a start end within this time. The next regular one comes a minute later. */
const BURST_MS = 6_000;

async function thawWithAnnouncementDue(round: Round): Promise<void> {
  // The move begins a burst of announcements, so one of them is overdue at the thaw.
  const before = round.roles();
  await round.inject(move, before.standby, { lasts: 0 });
  const former = await servedAfter(round, before.epoch);
  const { epoch } = round.roles();
  const thaw = await round.inject(freeze, former);
  const next = await servedElsewhere(round, former, epoch);
  await pause(BURST_MS);
  const thawedAt = Date.now();
  await thaw();
  await viewWhen(round, former, 'lets go of the address', (view) => !hasAddress(round, view));

  const framesOf = (node: number) =>
    round.site.recorder.heard.filter(({ guest, at }) => guest === node && at >= thawedAt);
  const hasLastWord = () => {
    const silentAt = framesOf(former.id).at(-1)?.at ?? thawedAt;
    return framesOf(next.id).some(({ isAnnouncement, at }) => isAnnouncement && at > silentAt);
  };
  await round.until(`${next.name} announces the address again`, hasLastWord, BURST_MS);
  round.check(
    'the thawed owner announces nothing',
    !framesOf(former.id).some(({ isAnnouncement }) => isAnnouncement),
  );
}

// The checker `crashes` reports a daemon that systemd has killed within its lease.
export const THAW_CASES: readonly Case[] = [
  {
    site: LONG_LEASE,
    name: 'slow-daemon',
    about: 'a daemon hangs for most of a long lease, and systemd does not kill it',
    play: schedule('daemon-hang owner for 14000'),
  },
  {
    site: LONG_LEASE,
    name: 'thaw-watchdog',
    about: 'an owner thaws within a long lease, and its daemon lives to silence the address',
    play: schedule('freeze owner for 12000'),
  },
  {
    site: LONG_LEASE,
    name: 'thaw-after-watchdog',
    about:
      'an owner thaws so late that systemd may kill its daemon, and the address is silent already',
    play: schedule('freeze owner for 24000'),
  },
  {
    site: LONG_LEASE,
    name: 'thaw-announces',
    about: 'a thawed owner announces nothing, and its successor announces again',
    play: thawWithAnnouncementDue,
  },
];
