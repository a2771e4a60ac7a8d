/**
 * The owner's machine stands still, with writes in flight and dirty pages; another takes over; it
 * runs again: the disk refuses its writes, its address is gone, and it lets go of everything.
 */
import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { VIRTUAL_MACHINE_TIMEOUTS } from '../../../../src/cluster/timing.ts';
import { DAEMON_PATTERN } from '../daemon-command.ts';
import type { FailoverLab } from '../failover-lab.ts';
import { until } from '../kernel/index.ts';
import type { Machine } from '../lab.ts';
import type { Report } from '../scenario.ts';
import { stillHeardMs } from '../watch/double-answers.ts';
import { Words } from '../words.ts';
import { type Act, failoverScenario, holdsNothing, noteOutage, staleWrite } from './story.ts';

/** Of every thread of Node and of the application: class, state, where in the kernel it waits. */
const WHAT_IT_DOES =
  'ps -eLo pid,tid,cls,stat,time,wchan:24,args | grep -E "node|PID" | cut -c1-150; dmesg | tail -8; cat /proc/uptime';
const HOUR_MS = 3_600_000;

/**
 * A real-time process that runs when the clock jumps is charged the jump, and the kernel then lets none of
 * its class run until that is paid back (see `src/lease/guardian/starved-daemon.ts`). Without it that happens only
 * when the daemon is frozen in the middle of its work.
 */
const COMPUTES = '/lab/computes';
const COMPUTE = `(timeout -s KILL 20 chrt --rr 1 sh -c 'echo > ${COMPUTES}; while :; do :; done') >/dev/null 2>&1 &`;

const FREED = /Real-time priority was taken away[^"]*/;

export const act: Act = freezing(0);

/** @param hours by how much its clock has run on, when it thaws, beyond the seconds that were waited */
function freezing(hours: number): Act {
  return async (all, report) => await frozen(all, report, hours);
}

async function frozen(all: FailoverLab, report: Report, hours: number): Promise<void> {
  const { lab } = all;
  const owner = await all.served();
  await all.answered();
  const before = await all.load.status();
  report.say(`freezing ${owner.node}, epoch ${owner.epoch}`);
  const guest = lab.guest(owner.id);
  if (hours > 0) {
    await all.cluster.settled();
    await computing(guest);
  }
  guest.freeze();
  const next = await all.served({ not: owner.id, after: owner.epoch });
  await all.answered();
  report.check('another node serves', next.id !== owner.id, `${owner.node} → ${next.node}`);
  await noteOutage(all, report, before);
  report.say(`thawing ${owner.node}`);
  if (hours > 0) guest.moveClock?.(hours * HOUR_MS);
  const words = new Words(guest, report);
  const thawedAt = Date.now();
  guest.thaw();
  if (hours > 0) {
    const seconds = Number.parseFloat(await guest.ok('cat /proc/uptime'));
    report.check('its clock has run for an hour', seconds * 1000 > hours * HOUR_MS, `${seconds} s`);
  }
  // Before it has torn anything down: a write with the old rights, below the file system.
  const write = await staleWrite(guest);
  report.check('the disk refuses a write of the thawed machine', write.status !== 0, write.output);
  const told = await words.letsGo().catch(() => '');
  if (!report.check('it says why it lets go', told !== '', told)) {
    report.say((await guest.exec(WHAT_IT_DOES)).output);
  }
  if (hours > 0) {
    const [freed] = FREED.exec(all.cluster.node(owner.id).daemon.log) ?? [];
    report.check('its guardian gave the daemon a processor', freed !== undefined, freed);
  }
  const gone = await holdsNothing(all, owner.id);
  report.check('the thawed machine lets go of address and mount', gone === '', gone);
  const spoke = stillHeardMs(all.watch.heard, owner.id, thawedAt);
  report.measure('spokenAfterThawMs', spoke);
  report.check(
    `the thawed machine spoke for the address no longer than ${all.excusedAfterThawMs} ms`,
    spoke <= all.excusedAfterThawMs,
    `${spoke} ms`,
  );
  await all.whole();
  const still = await all.served();
  report.check('the group stays where it is', still.id === next.id, still.node);
}

async function computing(guest: Machine): Promise<void> {
  // As if it had mounted a volume.
  await guest.ok(`chrt --all-tasks --reset-on-fork --rr --pid 1 $(pgrep -of '${DAEMON_PATTERN}')`);
  await guest.ok(COMPUTE);
  await until(() => existsSync(join(guest.share, basename(COMPUTES))), {
    what: `${guest.name}: a real-time process computes`,
    limitMs: 10_000,
    intervalMs: 5,
  });
}

export const freeze = failoverScenario(
  {
    name: 'freeze',
    about:
      'the owner freezes, is replaced, and thaws: its writes are refused and its address is gone',
    sabotages: ['fence', 'epoch', 'lease', 'guardian'],
    act,
  },
  { timeouts: VIRTUAL_MACHINE_TIMEOUTS },
);

export const freezeForAnHour = failoverScenario({
  name: 'freeze-for-an-hour',
  about: 'as freeze, and the clock of the thawed machine says that an hour has gone by',
  lab: { clocks: true },
  sabotages: ['fence', 'lease'],
  act: freezing(1),
});
