/** Takeovers between guest kernels, where an old owner has dirty pages and writes in flight. */
import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { allowStart, awaitsOperator } from '../allow-start.ts';
import { mayWatchdogStrike } from '../checkers/crashes.ts';
import { DAEMON_PATTERN } from '../daemon-command.ts';
import { freeze } from '../faults/machine.ts';
import { move } from '../faults/operator.ts';
import type { Machine } from '../lab.ts';
import type { Round } from '../loop/round.ts';
import type { SiteChoice } from '../loop/site.ts';
import { sentenceOf } from '../recording/log-tail.ts';
import { nvme } from '../setups/plain.ts';
import { type Case, schedule } from './case.ts';
import { GUESTS, GUESTS_WITH_TWO_DISKS } from './sites.ts';
import { holderOfDisk, isRefused, letsGo, said, servedAfter, servedElsewhere } from './steps.ts';

const HOUR_MS = 3_600_000;
/** A takeover needs about this long. */
const TAKEOVER_MS = 120;

/** `whileFrozen` runs when another node serves. */
export async function freezeOwner(
  round: Round,
  whileFrozen?: (owner: Machine) => unknown,
): Promise<void> {
  const { owner, epoch } = round.roles();
  const frozenAt = Date.now();
  const thaw = await round.inject(freeze, owner);
  await servedElsewhere(round, owner, epoch);
  await whileFrozen?.(owner);
  await thaw();
  const { cluster, timeouts } = round.site.all;
  const mayBeReplaced =
    cluster.node(owner.id).isSupervised && mayWatchdogStrike(Date.now() - frozenAt, timeouts);
  // Before it has torn anything down.
  await isRefused(round, owner);
  // After a long freeze, systemd's watchdog replaces the daemon before it says anything. `leaks` judges both ways.
  if (mayBeReplaced) await said(round, owner, /^(group \S+ is (killing|stopping) here|starting)$/);
  else await letsGo(round, owner);
}

/** Nobody gives the disk back during a move, so the first owner is refused all the same. */
async function moveOn(round: Round, frozen: Machine): Promise<void> {
  const { standby, other, epoch } = round.roles();
  const third = standby === frozen ? other : standby;
  await round.inject(move, third, { lasts: 0 });
  round.check('the operator has moved the group', (await servedAfter(round, epoch)) === third);
  round.check('the third owner holds the disk', (await holderOfDisk(round)) === third.id);
}

/**
 * Linux charges a jump of the clock to the real-time process that runs, and then lets none of its class run until that
 * is paid back (see `src/lease/guardian/starved-daemon.ts`). So one computes here, and the daemon is real-time, as with
 * a volume.
 */
async function freezeForAnHour(round: Round): Promise<void> {
  const { owner } = round.roles();
  const mark = '/lab/computes';
  await owner.ok(`chrt --all-tasks --reset-on-fork --rr --pid 1 $(pgrep -of '${DAEMON_PATTERN}')
    (timeout -s KILL 20 chrt --rr 1 sh -c 'echo > ${mark}; while :; do :; done') >/dev/null 2>&1 &`);
  while (!existsSync(join(owner.share, basename(mark)))) await pause(5);
  await freezeOwner(round, () => owner.moveClock?.(HOUR_MS));
  const uptimeMs = 1_000 * Number.parseFloat(await owner.ok('cat /proc/uptime'));
  round.check('its clock has run for an hour', uptimeMs > HOUR_MS, `${uptimeMs} ms`);
  const isFreed = round.site.recorder.log.some((entry) =>
    /Real-time priority was taken away/.test(sentenceOf(entry)),
  );
  round.check('its guardian has given the daemon a CPU', isFreed);
}

/**
 * The owner freezes. Its successor freezes in the middle of its takeover, and the first one thaws with its old writes.
 * When a third epoch begins, the second one thaws too, and sends what it was about to send.
 */
async function twoAttackers(round: Round): Promise<number> {
  const intoNextTakeover = async () => {
    const { epoch } = round.roles();
    const isNext = ({ event, facts, node }: Parameters<typeof sentenceOf>[0]) =>
      event === 'history: assigned' &&
      facts['node'] === `node${node}` &&
      Number(facts['epoch']) > epoch;
    round.check('a takeover begins', (await round.nextEntry(isNext, round.limitMs)) !== null);
    await pause(Math.random() * TAKEOVER_MS);
  };
  const thawFirst = await round.inject(freeze, round.roles().owner);
  await intoNextTakeover();
  const { owner: second, epoch } = round.roles();
  const thawSecond = await round.inject(freeze, second);
  await Promise.all([intoNextTakeover(), thawFirst()]);
  await thawSecond();
  return epoch;
}

/** After an interrupted takeover, no node may be able to rule out a late write (docs/configure/storage.md). */
async function twoAttackersWithOperator(round: Round): Promise<void> {
  const { owner } = round.roles();
  const epoch = await twoAttackers(round);
  await round.until('the group starts, or the operator has allowed that', async () => {
    const group = await round.site.all.group(owner.id);
    return (
      (group?.served === true && group.epoch > epoch) ||
      (awaitsOperator(group) && (await allowStart(owner)))
    );
  });
}

const USUAL_FAULTS = ['power-loss', 'storage-cut', 'isolate'];
export const ON_NVME: SiteChoice = { ...GUESTS, setup: nvme };

export const TAKEOVER_CASES: readonly Case[] = [
  {
    name: 'freeze',
    about: 'a frozen owner thaws after the takeover, and the disk refuses it',
    site: GUESTS_WITH_TWO_DISKS,
    play: (round) => freezeOwner(round),
  },
  ...USUAL_FAULTS.map(
    (fault): Case => ({
      name: `takeover-${fault}`,
      about: `${fault} of an owner that writes to two disks`,
      site: GUESTS_WITH_TWO_DISKS,
      play: schedule(`${fault} owner stays`),
    }),
  ),
  {
    name: 'two-attackers',
    about: 'two former owners thaw during the takeover of a third',
    site: GUESTS_WITH_TWO_DISKS,
    play: twoAttackers,
  },
  {
    name: 'moved-while-frozen',
    about: 'an operator moves the group on while a former owner is frozen',
    site: GUESTS_WITH_TWO_DISKS,
    play: (round) => freezeOwner(round, (frozen) => moveOn(round, frozen)),
  },
  {
    name: 'freeze-for-an-hour',
    about: 'the clock of a thawed owner says that an hour has gone by',
    // The watchdog of systemd would end the daemon that this is about.
    site: { ...GUESTS, hasClocks: true, isUnsupervised: true },
    play: freezeForAnHour,
  },
  {
    name: 'nvme-freeze',
    about: 'as freeze, on NVMe',
    site: ON_NVME,
    play: (round) => freezeOwner(round),
  },
  {
    name: 'nvme-two-attackers',
    about: 'as two-attackers, on NVMe',
    site: ON_NVME,
    play: twoAttackersWithOperator,
  },
];
