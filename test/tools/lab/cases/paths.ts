/** One of two paths to the disk is lost and comes back: in a map that is made by hand, and under a real multipathd. */
import { assertDefined } from '../../../../src/lib/assert.ts';
import { freeze, powerLoss } from '../faults/machine.ts';
import { storageCut } from '../faults/storage.ts';
import type { Machine } from '../lab.ts';
import type { Round } from '../loop/round.ts';
import type { SiteChoice } from '../loop/site.ts';
import { SECOND_PORTAL, TwoPaths } from '../multipath.ts';
import { multipath, multipathWithoutRule, untilPaths } from '../setups/multipath.ts';
import { sgPersist } from '../sg-persist.ts';
import { staleWrite } from '../stale-write.ts';
import type { Case } from './case.ts';
import { GUESTS } from './sites.ts';
import { answered, hiccup, isRefused, letsGo, said, servedElsewhere } from './steps.ts';

/** With a second path, the loss of the first must do no harm. */
const firstPathLost = hiccup('first-path-lost', storageCut.inject);

const maps = new WeakMap<Machine, TwoPaths>();
const BY_HAND: SiteChoice = {
  ...GUESTS,
  setup: { ...multipath, afterBoot: async (node) => maps.set(node, await TwoPaths.of(node)) },
};
const pathsOf = (node: Machine) => assertDefined(maps.get(node), 'a map');

async function loseFirstPath(round: Round): Promise<void> {
  const { owner } = round.roles();
  const { log } = round.site.recorder;
  const lostAt = log.length;
  const reconnect = await round.inject(firstPathLost, owner);
  const detail = await said(round, owner, /is degraded here$/, lostAt);
  round.check('the owner says which path does not answer', /DISK_PATH_LOST/.test(detail), detail);
  await answered(round);
  await reconnect();
  const paths = pathsOf(owner);
  await paths.reinstate(paths.first);
  await said(round, owner, /is well here$/, lostAt);
}

/** Holdfast registers the new path outside the map, and puts it in. Then that path carries the group alone. */
async function logSecondPathInAnew(round: Round): Promise<void> {
  const paths = pathsOf(round.roles().owner);
  await paths.takeOutSecond();
  await paths.logInSecond();
  const { verdict, output } = await staleWrite(paths.guest, paths.second);
  round.check(
    'the target refuses the new path, or it is registered by now',
    verdict !== 'unanswered',
    output,
  );
  await round.until(`${paths.second} is in the map`, async () => (await paths.inMap()) === 2);
  await loseFirstPath(round);
}

async function logInAfterPreempt(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  const paths = pathsOf(owner);
  await paths.takeOutSecond();
  const thaw = await round.inject(freeze, owner);
  const next = await servedElsewhere(round, owner, epoch);
  await thaw();
  await paths.logInSecond();
  await letsGo(round, owner);
  await said(round, owner, /is down here$/);
  const keys =
    (await sgPersist(next, '-i -y -k', pathsOf(next).first)).output.match(/0x[0-9a-f]{9,}/g) ?? [];
  round.check(
    'the disk has only the key of the new owner',
    new Set(keys).size === 1,
    keys.join(' '),
  );
  await isRefused(round, owner, paths.second);
  round.check('the path that came back is in no map', (await paths.inMap()) <= 1);
}

async function carriesWrites(round: Round, owner: Machine): Promise<void> {
  await untilPaths(owner, 2);
  const { writes } = round.group.clients;
  const enough = writes.length + 200;
  await round.until('the clients write over both paths', () => writes.length >= enough);
}

async function returnAsNewDevice(round: Round): Promise<void> {
  const { owner } = round.roles();
  await owner.ok(`iscsiadm -m node -p ${SECOND_PORTAL} -u`);
  await untilPaths(owner, 1);
  await owner.ok(`iscsiadm -m node -p ${SECOND_PORTAL} -l`);
  await carriesWrites(round, owner);
}

async function returnAfterTakeover(round: Round): Promise<void> {
  const { owner, standby, other, epoch } = round.roles();
  const reconnects = await Promise.all(
    [standby, other].map((node) => round.inject(firstPathLost, node)),
  );
  await Promise.all([untilPaths(standby, 1), untilPaths(other, 1)]);
  await round.inject(powerLoss, owner);
  const next = await servedElsewhere(round, owner, epoch);
  const { epoch: taken } = round.roles();
  await Promise.all(reconnects.map((reconnect) => reconnect()));
  await carriesWrites(round, next);
  round.check('the path has joined the map in the same epoch', round.roles().epoch === taken);
}

export const WITH_MULTIPATHD: SiteChoice = { ...GUESTS, setup: multipath };

export const PATH_CASES: readonly Case[] = [
  {
    name: 'one-path',
    about: 'a path that has kept its registration is welcome again',
    site: BY_HAND,
    play: loseFirstPath,
  },
  {
    name: 'one-path-new-login',
    about: 'a path comes back with a new login, and joins the map',
    site: BY_HAND,
    play: logSecondPathInAnew,
  },
  {
    name: 'one-path-preempted',
    about: 'a former owner gains nothing by a new login',
    site: BY_HAND,
    play: logInAfterPreempt,
  },
  {
    name: 'multipathd',
    about: 'a path comes back as a new device',
    site: WITH_MULTIPATHD,
    play: returnAsNewDevice,
  },
  {
    name: 'multipathd-takeover',
    about: 'a path that was silent during the takeover comes back',
    site: WITH_MULTIPATHD,
    play: returnAfterTakeover,
  },
  {
    name: 'control-udev-rule',
    about: 'without the udev rule, a new path ends the ownership',
    site: { ...GUESTS, setup: multipathWithoutRule },
    play: returnAsNewDevice,
    isControlOf: [/^needless-harm: ledger went/],
  },
];
