/** An owner fails, or loses its peers. */
import { rmSync } from 'node:fs';
import { holdfast } from '../../../cli/holdfast.ts';
import { HOOK } from '../../mutants/call.ts';
import { powerLoss } from '../faults/machine.ts';
import { isolate, oneInterconnect } from '../faults/network.ts';
import { daemonKill } from '../faults/process.ts';
import { keepTraces } from '../keep-traces.ts';
import type { Machine } from '../lab.ts';
import type { Round } from '../loop/round.ts';
import type { Case } from './case.ts';
import { NATIVE } from './sites.ts';
import {
  answered,
  hasAddress,
  holderOfDisk,
  returnsAsStandby,
  runsApplication,
  servedAfter,
  servedElsewhere,
  statusWhen,
  viewWhen,
} from './steps.ts';

/**
 * Reads the request to freeze. The kernel withholds its confirmation while a process waits for the disk or is dying,
 * but neither of them returns to its own code. A kill withdraws the request only when the group is empty.
 */
async function checkFrozenOrGone(round: Round, owner: Machine): Promise<void> {
  const running = await owner.ok(`for cgroup in $(find /sys/fs/cgroup -type d -name '*@ledger'); do
    if grep -qs 0 $cgroup/cgroup.freeze && grep -qs 'populated 1' $cgroup/cgroup.events; then echo $cgroup; fi
  done`);
  round.check('its applications are frozen or gone', running === '', running);
}

async function cutOwnerOff(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  const reconnect = await round.inject(isolate, owner);
  const next = await servedElsewhere(round, owner, epoch);
  await viewWhen(round, owner, 'lets go of the address', (view) => !hasAddress(round, view));
  await checkFrozenOrGone(round, owner);
  round.check('the next owner holds the disk', (await holderOfDisk(round)) === next.id);
  await statusWhen(round, owner, 'says why it serves nothing', ({ why }) => why !== '');
  await statusWhen(
    round,
    owner,
    'has no quorum and runs nothing',
    ({ quorate, groups }) => !quorate && groups.every(({ local }) => local.state === 'stopped'),
  );
  await returnsAsStandby(round, reconnect);
}

async function cutPower(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  const boot = await round.inject(powerLoss, owner);
  await servedElsewhere(round, owner, epoch);
  await returnsAsStandby(round, boot);
}

async function cutOneInterconnect(round: Round): Promise<void> {
  const { owner } = round.roles();
  const { term } = await statusWhen(round, owner, 'answers', () => true);
  await round.inject(oneInterconnect, owner);
  const status = await statusWhen(round, owner, 'shows lan-a as lost', ({ members }) =>
    members.every(
      ({ self, links }) =>
        self ||
        links.some(({ interconnect, state }) => interconnect === 'lan-a' && state !== 'alive'),
    ),
  );
  round.check(
    'every node is still heard over the other one',
    status.members.every(({ state }) => state === 'alive'),
  );
  round.check('nobody was elected', status.term === term, `term ${term} → ${status.term}`);
  await answered(round);
}

export async function loseMajority(round: Round): Promise<void> {
  const { owner, standby, other, epoch } = round.roles();
  const [bringBack] = await Promise.all([
    round.inject(powerLoss, standby),
    round.inject(powerLoss, other),
  ]);
  await viewWhen(round, owner, 'lets go of the address', (view) => !hasAddress(round, view));
  await checkFrozenOrGone(round, owner);
  const { why } = await statusWhen(round, owner, 'has no majority', ({ quorate }) => !quorate);
  round.check('the remaining node says why', /majority/.test(why), why);
  await bringBack();
  await answered(round);
  round.check('the group goes on in its epoch', round.roles().epoch === epoch);
}

export async function killUnsupervisedDaemon(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  await round.inject(daemonKill, owner);
  await viewWhen(
    round,
    owner,
    'has neither address nor application',
    (view) => !hasAddress(round, view) && !runsApplication(round, view),
  );
  await servedElsewhere(round, owner, epoch);
}

async function replayTraces(round: Round): Promise<void> {
  const trace = keepTraces(round.site.lab, 'replay');
  try {
    const same = await holdfast(['debug', 'replay', trace, '--list']);
    const isSame = /Replayed \d{3,} events\. All \d+ effects are the same/.test(same.stdout);
    round.check(
      'they replay without a difference',
      isSame && same.code === 0,
      same.stdout.trim().split('\n').at(-1),
    );
    round.check('they hold a failover', same.stdout.includes('a new owner is proposed'));
    const mutant = {
      NODE_OPTIONS: `--import ${HOOK}`,
      HOLDFAST_MUTANT: 'guardian-told-a-later-deadline',
    };
    const changed = await holdfast(['debug', 'replay', trace], mutant);
    round.check(
      'a changed rule is found',
      /recorded: renew .*\n *replayed: renew /.test(changed.stdout) && changed.code === 1,
    );
  } finally {
    rmSync(trace, { recursive: true });
  }
}

export const OWNER_CASES: readonly Case[] = [
  {
    site: NATIVE,
    name: 'power-loss',
    about: 'the owner loses its power, and takes nothing when it is back',
    play: cutPower,
  },
  {
    site: NATIVE,
    name: 'isolate',
    about: 'the owner loses both interconnects, and still reaches disk and clients',
    play: cutOwnerOff,
  },
  {
    site: NATIVE,
    name: 'interconnect-cut',
    about: 'one interconnect fails everywhere: status shows it, and nothing else happens',
    play: cutOneInterconnect,
  },
  {
    site: NATIVE,
    name: 'majority-loss',
    about: 'two of three nodes lose their power: the third serves nothing until one is back',
    play: loseMajority,
  },
  {
    site: NATIVE,
    name: 'replay',
    about: 'the traces of a failover replay without a difference',
    async play(round) {
      const { owner, epoch } = round.roles();
      await round.inject(isolate, owner, { lasts: 2_000 });
      await servedAfter(round, epoch);
      await replayTraces(round);
    },
  },
  {
    name: 'daemon-kill',
    about: 'without systemd, the guardian of a killed daemon tears its group down',
    site: { ...NATIVE, isUnsupervised: true },
    play: killUnsupervisedDaemon,
  },
];
