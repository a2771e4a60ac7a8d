/** What keeps an outage short: the flush before a move, the bounded recovery, and a fence that waits for no scan. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Timeline } from '../../../../src/operator/api/operator.ts';
import { Background } from '../background.ts';
import type { Fault } from '../faults/fault.ts';
import { powerLoss } from '../faults/machine.ts';
import { move, restart, standby as standbyMode } from '../faults/operator.ts';
import { daemonKill } from '../faults/process.ts';
import type { Machine } from '../lab.ts';
import type { Round } from '../loop/round.ts';
import type { SiteChoice } from '../loop/site.ts';
import { holdOpenFiles } from '../open-files.ts';
import { ledgerWith } from '../workloads/ledger.ts';
import type { Case } from './case.ts';
import { WITH_POSTGRESQL } from './hiccups.ts';
import { afterWrites } from './services.ts';
import { answered, groupWhen, hiccup, said, servedElsewhere } from './steps.ts';

/** A scan of so many files takes many times as long as a fence. */
const OPEN_FILES = 90_000;
const LONGEST_FENCE_MS = 300;
/** Three checks of a standby. Its first two may scan. */
const UNTIL_SCANNED_MS = 6_000;

const outputOf = ({ group }: Round) => `/var/lib/holdfast/output/${group.name}/postgresql.log`;

async function lastTimeline(round: Round, node: Machine): Promise<Timeline> {
  return await round.until(`${node.name} has the timeline of its takeover`, async () => {
    const last = (await round.site.all.timelines(node.id)).at(-1);
    return last?.to === node.name && last.phasesMs.serve !== undefined && last;
  });
}

async function moveUnderLoad(round: Round): Promise<void> {
  const { owner, standby, epoch } = round.roles();
  await afterWrites(round, 100);
  await owner.ok(`: > ${outputOf(round)}`);
  await round.inject(move, standby);
  await servedElsewhere(round, owner, epoch);
  const output = await owner.ok(`cat ${outputOf(round)}`);
  const flushesFirst = /checkpoint starting: immediate force wait.*fast shutdown/s.test(output);
  round.check('a checkpoint comes before the shutdown', flushesFirst, flushesFirst ? '' : output);
  const { phasesMs } = await lastTimeline(round, standby);
  round.check('a move needs no recovery', phasesMs.recover === undefined);
}

/** Commits go on without the checkpointer, but CHECKPOINT waits for it. */
const checkpointerHang = hiccup('checkpointer-hang', async ({ node }) => {
  const pid = (await node.ok("pgrep -f '^postgres: checkpointer'")).trim();
  await node.ok(`kill -STOP ${pid}`);
  return () => node.exec(`kill -CONT ${pid}`);
});

async function moveWithHungFlush(round: Round): Promise<void> {
  const { owner, standby, epoch } = round.roles();
  await round.inject(checkpointerHang, owner);
  await round.inject(move, standby);
  await groupWhen(round, standby, 'the group is to move', ({ phase }) => phase === 'releasing');
  await answered(round);
  round.check('the owner serves during its flush', round.roles().epoch === epoch);
  const why = await said(round, owner, /^the flush before the stop is incomplete/);
  round.check('the owner says why it stops all the same', why === 'it takes too long', why);
  // The stop lets each stopped process continue.
  await servedElsewhere(round, owner, epoch);
}

async function recoverUnderLoad(round: Round): Promise<void> {
  const { owner, standby, epoch } = round.roles();
  await afterWrites(round, 100);
  await groupWhen(round, standby, 'it has an estimate', (group) => 'failoverEstimate' in group);
  await round.inject(powerLoss, owner);
  const { phasesMs } = await lastTimeline(round, await servedElsewhere(round, owner, epoch));
  round.check('the timeline shows the recovery', (phasesMs.recover ?? 0) > 0);
}

const rawWriter = hiccup('raw-writer', async ({ node }) => {
  const writer = new Background(node, 'raw-writer');
  await writer.start('sleep 600 3<>/dev/lab/lun0');
  return () => writer.kill();
});

async function openDiskOnStandby(round: Round): Promise<void> {
  const { owner, standby } = round.roles();
  const verdictIs = (code: string | null) =>
    groupWhen(round, owner, `the check of ${standby.name} gives ${code}`, ({ preflight }) =>
      preflight.some((check) => check.node === standby.name && check.code === code),
    );
  await pause(UNTIL_SCANNED_MS);
  const close = await round.inject(rawWriter, standby);
  await verdictIs('DISK_IN_USE');
  await close();
  await verdictIs(null);
}

const manyOpenFiles = hiccup('many-open-files', async ({ node }) => {
  const holders = await holdOpenFiles(node, OPEN_FILES);
  return () => holders.stop();
});

async function failOverToBusyStandby(round: Round): Promise<void> {
  const { owner, standby, other, epoch } = round.roles();
  for (const node of [standby, other]) await round.inject(manyOpenFiles, node);
  await pause(UNTIL_SCANNED_MS);
  await round.inject(powerLoss, owner);
  const { phasesMs } = await lastTimeline(round, await servedElsewhere(round, owner, epoch));
  const { fence: fenceMs = Infinity } = phasesMs;
  if (fenceMs > LONGEST_FENCE_MS) round.findings.timing.push(`the fence took ${fenceMs} ms`);
}

const loseDaemonInFlush = (fault: Fault) => async (round: Round) => {
  const { owner, standby, epoch } = round.roles();
  await round.inject(checkpointerHang, owner);
  await round.inject(move, standby);
  await groupWhen(round, owner, 'the group is to move', ({ phase }) => phase === 'releasing');
  await round.inject(fault, owner);
  await servedElsewhere(round, owner, epoch);
  await said(round, owner, /adopted/);
  const { phasesMs } = await lastTimeline(round, standby);
  round.check('the stop was graceful, so no recovery follows', phasesMs.recover === undefined);
};

const LEDGER_AFTER_POSTGRESQL: SiteChoice = {
  ...WITH_POSTGRESQL,
  workloads: [...WITH_POSTGRESQL.workloads, ledgerWith({ after: ['postgresql'] })],
};
/** Without the wait, the ledger would be down long before this. */
const SLOW_FLUSH_MS = 3_000;

async function flushBelowLedger(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  const endHang = await round.inject(checkpointerHang, owner);
  await round.inject(standbyMode, owner);
  await pause(SLOW_FLUSH_MS);
  const now = Date.now();
  await round.until('both groups still serve', () =>
    round.site.groups.every(({ clients }) => clients.isAnsweredSince(now)),
  );
  const owners = round.site.groups.map((group) => round.site.ownerOf(group).node);
  round.check(
    'both are still on their owner',
    owners.every((node) => node === owner.id),
  );
  await endHang();
  await servedElsewhere(round, owner, epoch);
}

export const OUTAGE_CASES: readonly Case[] = [
  {
    name: 'move-flushes',
    about: 'PostgreSQL makes a checkpoint before a move, while it still serves',
    site: WITH_POSTGRESQL,
    play: moveUnderLoad,
  },
  {
    name: 'flush-hangs',
    about: 'the checkpoint before a move hangs, and the move goes on',
    site: WITH_POSTGRESQL,
    play: moveWithHungFlush,
  },
  {
    name: 'flush-daemon-kill',
    about:
      'the daemon crashes during that checkpoint, and the next one stops PostgreSQL gracefully',
    site: WITH_POSTGRESQL,
    play: loseDaemonInFlush(daemonKill),
  },
  {
    name: 'flush-daemon-restart',
    about: 'the same with a restart of the daemon',
    site: WITH_POSTGRESQL,
    play: loseDaemonInFlush(restart),
  },
  {
    name: 'flush-with-after',
    about: 'a group that starts after PostgreSQL serves during the checkpoint of PostgreSQL',
    site: LEDGER_AFTER_POSTGRESQL,
    play: flushBelowLedger,
  },
  {
    name: 'recovery-figures',
    about: 'status estimates a crash recovery, and the timeline shows it',
    site: WITH_POSTGRESQL,
    play: recoverUnderLoad,
  },
  {
    name: 'raw-writer-on-standby',
    about: 'a process opens the disk of a standby that has stopped scanning',
    site: WITH_POSTGRESQL,
    play: openDiskOnStandby,
  },
  {
    name: 'busy-standby',
    about: 'the fence does not wait for the many open files of the next owner',
    site: WITH_POSTGRESQL,
    play: failOverToBusyStandby,
  },
];
