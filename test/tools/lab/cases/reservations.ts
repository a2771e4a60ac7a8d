/** The reservation or the session of a serving owner changes under its feet. */
import { NOTHING_TO_HEAL } from '../faults/fault.ts';
import { powerLoss } from '../faults/machine.ts';
import { storageCut } from '../faults/storage.ts';
import { setReplacementTimeout, USUAL_INITIATOR } from '../initiator.ts';
import { repositoryRoot } from '../kernel/index.ts';
import type { Machine } from '../lab.ts';
import type { Round } from '../loop/round.ts';
import { sgPersist } from '../sg-persist.ts';
import type { Case } from './case.ts';
import { GUESTS } from './sites.ts';
import {
  answered,
  groupWhen,
  hiccup,
  holderOfDisk,
  letsGo,
  said,
  servedAfter,
  servedElsewhere,
  severe,
} from './steps.ts';

const DISK = '/dev/lab/lun0';
const FOREIGN_KEY = '0xbad0bad0';
const DISK_WAS_TAKEN = /^DISK_(FENCED|REGISTRATION_LOST)/;
const DISK_HAS_FAILED = /^(DISK_|FILESYSTEM_READ_ONLY|WRITES_LOST)/;
const IS_DOWN = /^group \S+ is down here$/;
/** LIO keeps its reservations in these files. */
const FORGET = 'rm -f /etc/target/pr/aptpl_*';
const GUEST_SCRIPTS = `${repositoryRoot}/test/tools/lab/kernel/guest`;

const clearReservation = severe('clear-reservation', async ({ node }) => {
  await sgPersist(node, `-o -G -S ${FOREIGN_KEY}`, DISK);
  await sgPersist(node, `-o -C -K ${FOREIGN_KEY}`, DISK);
  return NOTHING_TO_HEAL;
});

const foreignKey = hiccup('foreign-key', async ({ node }) => {
  await sgPersist(node, `-o -G -S ${FOREIGN_KEY}`, DISK);
  return () => sgPersist(node, `-o -G -K ${FOREIGN_KEY} -S 0`, DISK);
});

/** To the target, the new session is a new nexus without a registration. */
const loginAnew = severe('login-anew', async ({ node }) => {
  await node.ok(`iscsiadm -m node -u && iscsiadm -m node -l && ${USUAL_INITIATOR}`);
  return NOTHING_TO_HEAL;
});

const targetReboot = severe('target-reboot', async ({ site: { lab } }) => {
  await lab.storage.powerOff();
  await lab.boot(0);
  return NOTHING_TO_HEAL;
});

/** It is over before any path counts as lost. */
const targetRestart = severe('target-restart', async ({ site: { lab } }) => {
  await lab.storage.ok(
    `sh ${GUEST_SCRIPTS}/storage-down.sh && ${FORGET} && sh ${GUEST_SCRIPTS}/storage.sh ${lab.nodes.length} 1`,
  );
  return NOTHING_TO_HEAL;
});

/** A live mount never gains a registration, so the owner must let go, and a newer epoch must take the disk. */
const costsAnEpoch =
  (strike: (round: Round) => Promise<unknown>, because: RegExp): Case['play'] =>
  async (round) => {
    const { owner, epoch } = round.roles();
    await strike(round);
    await letsGo(round, owner, because);
    await said(round, owner, IS_DOWN);
    await servedAfter(round, epoch);
  };

async function rebootTarget(round: Round, holder: Machine | null): Promise<void> {
  const { lab } = round.site;
  if (holder === null) await lab.storage.ok(FORGET);
  await round.inject(targetReboot, round.roles().owner, { lasts: 0 });
  const found = await holderOfDisk(round);
  round.check(
    `the target has ${holder === null ? 'forgotten' : 'kept'} the reservation`,
    found === (holder?.id ?? null),
    `${found}`,
  );
}

async function stranger(round: Round): Promise<void> {
  const { owner, standby, other, epoch } = round.roles();
  const removeKey = await round.inject(foreignKey, standby);
  const { preflight } = await groupWhen(
    round,
    owner,
    'no other node could take the disk',
    (group) => group.preflight.every(({ node, eligible }) => node === owner.name || !eligible),
  );
  const codes = preflight.flatMap(({ eligible, code }) => (eligible ? [] : code));
  round.check(
    'they name the stranger',
    codes.every((code) => code === 'FOREIGN_RESERVATION'),
    codes.join(),
  );
  await answered(round);

  await round.inject(powerLoss, owner);
  await groupWhen(round, other, 'the stranger keeps the group down', ({ why }) =>
    why.includes('FOREIGN_RESERVATION'),
  );
  const { output } = await sgPersist(standby, '-i -y -k', DISK);
  round.check('nobody has removed its key', output.includes(FOREIGN_KEY), output.trim());
  await removeKey();
  await servedElsewhere(round, owner, epoch);
}

/** The disk is only slow until the initiator gives it up. Then the owner acts at once. */
async function losePaths(round: Round): Promise<void> {
  const { owner, standby, epoch } = round.roles();
  const { nodes } = round.site.lab;
  const untilEligible = (asked: Machine, node: Machine, isEligible: boolean) =>
    groupWhen(
      round,
      asked,
      `${node.name} is ${isEligible ? '' : 'not '}eligible`,
      ({ preflight }) =>
        preflight.some((check) => check.node === node.name && check.eligible === isEligible),
    );
  await Promise.all(nodes.map((node) => node.ok(setReplacementTimeout(5))));

  const reconnectStandby = await round.inject(storageCut, standby);
  await untilEligible(owner, standby, false);
  await answered(round);
  await reconnectStandby();
  await untilEligible(owner, standby, true);
  round.check('a standby without paths costs the owner nothing', round.roles().epoch === epoch);

  const reconnectOwner = await round.inject(storageCut, owner);
  await letsGo(round, owner, /^(DISK_PATHS_LOST|FILESYSTEM_READ_ONLY|WRITES_LOST)/);
  // Its paths are still gone, and the machine goes on for the sake of its other groups.
  await said(round, owner, IS_DOWN);
  const next = await servedElsewhere(round, owner, epoch);
  await untilEligible(next, owner, false);
  await reconnectOwner();
  await untilEligible(next, owner, true);
  await Promise.all(nodes.map((node) => node.ok(USUAL_INITIATOR)));
}

export const RESERVATION_CASES: readonly Case[] = [
  {
    site: GUESTS,
    name: 'third-hand',
    about: 'sg_persist --clear on a standby leaves the disk open to all',
    play: costsAnEpoch(
      (round) => round.inject(clearReservation, round.roles().standby, { lasts: 0 }),
      DISK_WAS_TAKEN,
    ),
  },
  {
    site: GUESTS,
    name: 'stranger',
    about: 'with the key of another cluster on the disk, the owner goes on, and nobody takes over',
    play: stranger,
  },
  {
    site: GUESTS,
    name: 'paths-lost',
    about: 'first a standby loses every path to the disk, and then the owner',
    play: losePaths,
  },
  {
    site: GUESTS,
    name: 'target-reboot',
    about: 'the target loses its power, and keeps its reservations',
    play: (round) => rebootTarget(round, round.roles().owner),
  },
  {
    site: GUESTS,
    name: 'target-forgets',
    about: 'the target loses its power and its reservations',
    play: costsAnEpoch((round) => rebootTarget(round, null), DISK_HAS_FAILED),
  },
  {
    site: GUESTS,
    name: 'target-restart',
    about: 'the service of the target restarts without its reservations',
    play: costsAnEpoch(
      (round) => round.inject(targetRestart, round.roles().owner, { lasts: 0 }),
      DISK_WAS_TAKEN,
    ),
  },
  {
    site: GUESTS,
    name: 'login-anew',
    about: 'the iSCSI session of the owner ends, and another one begins',
    play: costsAnEpoch(
      (round) => round.inject(loginAnew, round.roles().owner, { lasts: 0 }),
      /^(DISK|MONITOR|FILESYSTEM|APPLICATION)_|: /,
    ),
  },
];
