/** Every wait ends (src/README.md): guardians that hang, owners without a lease, retries, and nodes that come back. */
import { setTimeout as pause } from 'node:timers/promises';
import { GUARDIAN_PATTERN } from '../daemon-command.ts';
import { powerLoss } from '../faults/machine.ts';
import { daemonHang, guardianHang } from '../faults/process.ts';
import type { Round } from '../loop/round.ts';
import { type Case, schedule } from './case.ts';
import { WITH_POSTGRESQL } from './hiccups.ts';
import { answered, groupWhen, said, servedElsewhere, severe, statusWhen } from './steps.ts';

/** The peers have dropped their links by then, and dial again. systemd's watchdog has not struck yet. */
const IN_A_HANDSHAKE_MS = 6_500;
/** Half of the time that a handshake may take. */
const BACK_WITHIN_MS = 10_000;
const STOPPER = { file: '/run/stops-guardians', limitMs: 120_000 };

async function hangOwnersGuardian(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  const isStillOpen = await round.group.clients.holdConnection();
  await round.inject(guardianHang, owner, { lasts: 'stays' });
  await said(round, owner, /^the guardian hangs, and is replaced/);
  await said(round, owner, /^the guardian answers again/);
  await answered(round);
  round.check('the group keeps its epoch', round.roles().epoch === epoch);
  round.check('a client keeps its connection', await isStillOpen());
}

/** Each new guardian is stopped before it is ready. */
const guardiansHang = severe('guardians-hang', async ({ node }) => {
  const signal = (name: string) => `pkill -${name} -f '${GUARDIAN_PATTERN}'`;
  await node.ok(`touch ${STOPPER.file}`);
  const stopping = node.exec(
    `while [ -e ${STOPPER.file} ]; do ${signal('STOP')}; sleep 0.02; done; ${signal('CONT')}`,
    STOPPER.limitMs,
  );
  return () => Promise.all([node.ok(`rm ${STOPPER.file}`), stopping]);
});

async function leaveOwnerWithoutGuardian(round: Round): Promise<void> {
  const { owner, standby, epoch } = round.roles();
  await round.inject(guardianHang, owner);
  await round.inject(guardiansHang, owner);
  await groupWhen(
    round,
    standby,
    'the owner waits for a lease, and for how much longer',
    ({ why, wait }) => why.startsWith('OWNER_WITHOUT_LEASE') && (wait?.leftMs ?? 0) > 0,
  );
  await servedElsewhere(round, owner, epoch);
}

/** The peer ids decide who dials. One of the two standbys is dialled by the other. */
async function resetInAHandshake(round: Round): Promise<void> {
  const { standby, other } = round.roles();
  for (const node of [standby, other]) {
    await round.inject(daemonHang, node);
    await pause(IN_A_HANDSHAKE_MS);
    const boot = await round.inject(powerLoss, node);
    await boot();
    await statusWhen(round, node, 'answers', () => true);
    const startedAt = Date.now();
    await statusWhen(round, node, 'has all its links', ({ members }) =>
      members.every(({ links }) => links.every(({ state }) => state === 'alive')),
    );
    const tookMs = Date.now() - startedAt;
    if (tookMs > BACK_WITHIN_MS)
      round.findings.timing.push(`${node.name} needed ${tookMs} ms for its links`);
    await answered(round);
  }
}

const onPostgresql = { site: WITH_POSTGRESQL, tier: 'long' } as const;

export const WAIT_CASES: readonly Case[] = [
  {
    name: 'hung-guardian',
    about: 'the guardian of a standby hangs, and then that standby must take the group',
    ...onPostgresql,
    // The other standby is out of the choice only for the moment of the failover.
    play: schedule(
      'guardian-hang standby stays; standby other for 5000; after 3000 power-loss owner for 2000',
    ),
    recoveryLimitMs: 60_000,
  },
  {
    name: 'hung-guardian-of-owner',
    about: 'the guardian of the owner hangs for good, and no client notices',
    ...onPostgresql,
    play: hangOwnersGuardian,
  },
  {
    name: 'no-guardian-starts',
    about: 'the owner gets no new guardian, and so no lease; another node takes the group',
    ...onPostgresql,
    play: leaveOwnerWithoutGuardian,
  },
  {
    name: 'paths-lost-everywhere',
    about: 'the paths of all nodes fail for a while, and the group does not bounce',
    ...onPostgresql,
    play: schedule('io-errors-everywhere owner for 10000'),
  },
  {
    name: 'stuck-handshake',
    about: 'a node hangs and is reset while its peers wait in a handshake',
    ...onPostgresql,
    play: resetInAHandshake,
  },
];
