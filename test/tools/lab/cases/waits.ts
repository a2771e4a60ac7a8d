/** Every wait ends (src/README.md): guardians that hang, owners without a lease, retries, and nodes that come back. */
import { setTimeout as pause } from 'node:timers/promises';
import { DEFAULT_POLICY } from '../../../../src/cluster/policy.ts';
import { assertDefined } from '../../../../src/lib/assert.ts';
import { STEADY_MS } from '../../../../src/planner/steadiness.ts';
import { GUARDIAN_PATTERN } from '../daemon-command.ts';
import type { Fault } from '../faults/fault.ts';
import { powerLoss } from '../faults/machine.ts';
import { restart } from '../faults/operator.ts';
import { daemonHang, daemonKill, guardianHang } from '../faults/process.ts';
import { storageCut } from '../faults/storage.ts';
import type { Round } from '../loop/round.ts';
import { sentenceOf } from '../recording/log-tail.ts';
import { twoServers } from '../setups/plain.ts';
import { ledgerWith } from '../workloads/ledger.ts';
import { type Case, schedule } from './case.ts';
import { WITH_POSTGRESQL } from './hiccups.ts';
import { NATIVE } from './sites.ts';
import {
  answered,
  groupWhen,
  hiccup,
  said,
  servedAfter,
  servedElsewhere,
  severe,
  statusWhen,
} from './steps.ts';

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

/** A guardian that stayed stopped would tear down a later epoch when it continues. */
async function crashBesideHungGuardian(round: Round): Promise<void> {
  const { owner } = round.roles();
  await round.inject(guardianHang, owner);
  const from = round.site.recorder.log.length;
  await round.inject(daemonKill, owner);
  await said(round, owner, /^running$/, from);
  await round.until('one guardian is left', async () => {
    const pids = await owner.ok(`pgrep -f '${GUARDIAN_PATTERN}'`);
    return pids.trim().split('\n').length === 1;
  });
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

/**
 * Gives the set `stamp` of the packet filter another type, so that the kernel refuses each renewal. No rule uses that
 * set, so the filter itself stays as it is. Holdfast makes the set again when it is gone.
 */
const breakFilter: Fault['inject'] = async ({ node }) => {
  const table = /^table (inet holdfast_[0-9a-f]{8})$/m.exec(await node.ok('nft list tables'))?.[1];
  const set = `set ${assertDefined(table, 'the table of the lease')} stamp`;
  await node.ok(`nft 'delete ${set}; add ${set} { type ether_addr; }'`);
  return () => node.ok(`nft delete ${set}`);
};

async function failOneRenewal(round: Round): Promise<void> {
  const { owner } = round.roles();
  const { log } = round.site.recorder;
  const isStillOpen = await round.group.clients.holdConnection();
  const repair = await round.inject(hiccup('filter-fails', breakFilter), owner);
  await round.until('a renewal fails', () =>
    log.some((entry) => /a renewal has failed/.test(sentenceOf(entry))),
  );
  await repair();
  await pause(round.site.all.timeouts.leaseMs);
  round.check('the lease does not lapse', !log.some(({ event }) => /has lapsed$/.test(event)));
  round.check('a client keeps its connection', await isStillOpen());
}

async function failAllRenewals(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  await round.inject(severe('filter-fails', breakFilter), owner);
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

/** Two thirds of `disk-timeout` have passed at the restart, so a count that began again would be far too late. */
async function restartWithoutDisk(round: Round): Promise<void> {
  const { diskTimeoutMs } = DEFAULT_POLICY;
  const { owner, standby, epoch } = round.roles();
  await round.inject(storageCut, owner);
  await groupWhen(round, standby, 'the owner is stalled', ({ stalled }) => stalled === 'storage');
  await pause((2 * diskTimeoutMs) / 3);
  await round.inject(restart, owner, { lasts: 0 });
  await round.until(
    'the group moves within less than a new `disk-timeout`',
    () => round.roles().epoch > epoch,
    diskTimeoutMs,
  );
  await servedElsewhere(round, owner, epoch);
}

/** The preferred node fails again while the leader waits for it to be stable. */
async function flapPreferredNode(round: Round): Promise<void> {
  const { owner: preferred, epoch } = round.roles();
  // The failback is a late effect of this fault, on another node.
  const crash = severe('preferred-node-crashes', powerLoss.inject);
  const boot = await round.inject(crash, preferred);
  const standIn = await servedElsewhere(round, preferred, epoch);
  const standInsEpoch = round.roles().epoch;
  await boot();
  await groupWhen(
    round,
    standIn,
    'a failback waits',
    ({ wait }) => wait?.code === 'FAILBACK_WAITS',
  );
  await pause(STEADY_MS / 2);
  const bootAgain = await round.inject(crash, preferred);
  const crashedAt = Date.now();
  await bootAgain();
  const next = await servedAfter(round, standInsEpoch);
  const waitedMs = round.site.ownerOf(round.group).at - crashedAt;
  round.check('the group goes back to the preferred node', next === preferred, next.name);
  round.check('that node has been stable for a minute', waitedMs >= STEADY_MS, `${waitedMs} ms`);
}

const FAILS_BACK: Case['site'] = { ...NATIVE, workloads: [ledgerWith({ failback: 'now' })] };

export const WAIT_CASES: readonly Case[] = [
  {
    name: 'hung-guardian',
    about: 'the guardian of a standby hangs, and then that standby must take the group',
    site: WITH_POSTGRESQL,
    // The other standby is out of the choice only for the moment of the failover.
    play: schedule(
      'guardian-hang standby stays; standby other for 5000; after 3000 power-loss owner for 2000',
    ),
    recoveryLimitMs: 60_000,
  },
  {
    name: 'hung-guardian-of-owner',
    about: 'the guardian of the owner hangs for good, and no client notices',
    site: WITH_POSTGRESQL,
    play: hangOwnersGuardian,
  },
  {
    name: 'hung-guardian-without-daemon',
    about: "the owner's guardian hangs, and its daemon crashes before it has noticed that",
    site: WITH_POSTGRESQL,
    play: crashBesideHungGuardian,
  },
  {
    name: 'hung-daemon-beside-new-guardian',
    about: "the owner's daemon hangs for good before it has told a new guardian its groups",
    site: WITH_POSTGRESQL,
    play: schedule('guardian-kill owner; after 300 daemon-hang it stays'),
    recoveryLimitMs: 60_000,
  },
  {
    name: 'no-guardian-starts',
    about: 'the owner gets no new guardian, and so no lease; another node takes the group',
    site: WITH_POSTGRESQL,
    play: leaveOwnerWithoutGuardian,
  },
  {
    name: 'paths-lost-everywhere',
    about: 'the paths of all nodes fail for a while, and the group does not bounce',
    site: WITH_POSTGRESQL,
    play: schedule('io-errors-everywhere owner for 10000'),
  },
  {
    name: 'stuck-handshake',
    about: 'a node hangs and is reset while its peers wait in a handshake',
    site: WITH_POSTGRESQL,
    play: resetInAHandshake,
  },
  {
    name: 'restart-without-disk',
    about: 'the daemon of an owner without its storage restarts, and `disk-timeout` runs on',
    site: WITH_POSTGRESQL,
    play: restartWithoutDisk,
  },
  {
    name: 'stop-meets-restart',
    about:
      "`systemctl stop` meets the restart of an owner's daemon, and another node takes the group",
    site: WITH_POSTGRESQL,
    play: schedule('restart owner; at daemon-ends stop it stays'),
  },
  {
    name: 'failed-transaction',
    about: 'the packet filter refuses one renewal, and no client notices',
    site: WITH_POSTGRESQL,
    play: failOneRenewal,
  },
  {
    name: 'failing-filter',
    about: 'the packet filter refuses every renewal, and another node takes the group',
    site: WITH_POSTGRESQL,
    play: failAllRenewals,
  },
  {
    name: 'two-servers-restart-without-disk',
    about: 'as restart-without-disk, where the owner is also the leader',
    site: { ...NATIVE, setup: twoServers },
    play: restartWithoutDisk,
  },
  {
    name: 'failback-waits',
    about: 'a group fails back only when the preferred node has been stable for a minute',
    site: FAILS_BACK,
    play: flapPreferredNode,
  },
];
