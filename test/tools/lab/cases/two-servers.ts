/** Two servers and a witness. Most cases have a disk witness on a real target. */
import { equal, match } from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import { witnessOn } from '../failover-lab.ts';
import { powerLoss } from '../faults/machine.ts';
import { split, switchOutage } from '../faults/network.ts';
import { move } from '../faults/operator.ts';
import { witnessLoss } from '../faults/storage.ts';
import type { Lab, Machine } from '../lab.ts';
import type { Round } from '../loop/round.ts';
import type { SiteChoice } from '../loop/site.ts';
import { holdfastCommand, runnerCommand } from '../program.ts';
import { twoServers } from '../setups/plain.ts';
import { ledger } from '../workloads/ledger.ts';
import type { Case } from './case.ts';
import { GUESTS } from './sites.ts';
import { answered, hasAddress, isRefused, servedAfter, statusWhen, viewWhen } from './steps.ts';
import { freezeOwner } from './takeovers.ts';

const LIMIT_MS = 180_000;
const SWAPS = 1_000;
/** Around `detection`, within the lease, and beyond it. */
const OUTAGES_MS = [120, 250, 1_500, 2_600, 5_500, 7_000, 10_000];
/** The network returns for `upMs` between these outages. That may suffice for an election, but not for a heartbeat. */
const FLAPS = [
  { outagesMs: [5_500, 3_000], upMs: 150 },
  { outagesMs: [1_500, 1_500, 1_500, 1_500, 1_500], upMs: 30 },
];

/** The contract of a store, and `disk verify --witness`, before any daemon runs. */
async function testDisks(lab: Lab, witness: string): Promise<void> {
  const first = lab.guest(1);
  const runner = `${runnerCommand('witness-store-runner')} ${witness.replace('disk:', '')}`;
  await first.ok(`${runner} contract`, LIMIT_MS);
  await Promise.all(lab.nodes.map((node) => node.ok(`${runner} count ${SWAPS}`, LIMIT_MS)));
  equal(
    Number(await first.ok(`${runner} clear`, LIMIT_MS)),
    2 * SWAPS,
    'the swaps of two machines add up',
  );
  const verify = await holdfastCommand('disk verify --witness');
  await first.ok(`${verify} ${witness}`, LIMIT_MS);
  const { output } = await first.exec(
    `mkfs.ext4 -qF /dev/lab/lun0 && ${verify} /dev/lab/lun0`,
    LIMIT_MS,
  );
  match(output, /WITNESS_FOREIGN/, 'a disk with data is refused');
}

const SITE: SiteChoice = {
  ...GUESTS,
  setup: {
    ...twoServers,
    async prepare(lab, groups) {
      const witness = await witnessOn(lab, groups);
      await testDisks(lab, witness);
      return { witness };
    },
  },
};

const goesOn = (round: Round, node: Machine) =>
  statusWhen(
    round,
    node,
    'goes on with the witness',
    ({ quorate, witness, members }) =>
      quorate && witness?.countedBy === node.name && members.some(({ state }) => state === 'dead'),
  );

async function loseStandby(round: Round): Promise<void> {
  const { owner, standby, epoch } = round.roles();
  await round.inject(powerLoss, standby);
  await goesOn(round, owner);
  await answered(round);
  round.check('the owner serves on in its epoch', round.roles().epoch === epoch);
}

async function loseOwner(round: Round): Promise<void> {
  const { owner, standby, epoch } = round.roles();
  await round.inject(powerLoss, owner);
  await goesOn(round, standby);
  await servedAfter(round, epoch);
}

/** The leadership has just followed a move. */
async function cutInterconnects(round: Round): Promise<void> {
  const { standby, epoch } = round.roles();
  await round.inject(move, standby, { lasts: 0 });
  await servedAfter(round, epoch);
  const [first, second] = [round.site.lab.guest(1), round.site.lab.guest(2)];
  await round.inject(split, first);
  const { quorate } = await statusWhen(
    round,
    first,
    'knows which side goes on',
    ({ witness, leader }) =>
      witness?.countedBy === (leader ?? second.name) && leader !== second.name,
  );
  const [winner, loser] = quorate ? [first, second] : [second, first];
  await goesOn(round, winner);
  await statusWhen(round, winner, 'serves', ({ groups }) =>
    groups.every(({ served, owner }) => served && owner === winner.name),
  );
  await statusWhen(
    round,
    loser,
    'says why it stops',
    (status) => !status.quorate && /witness/.test(status.why),
  );
  await isRefused(round, loser);
  await viewWhen(
    round,
    loser,
    'holds no address and no mount',
    (view) => !hasAddress(round, view) && view.lunsInUse.length === 0,
  );
}

async function loseWitness(round: Round): Promise<void> {
  const { nodes } = round.site.lab;
  await round.inject(witnessLoss, round.roles().owner);
  for (const node of nodes) {
    const { verdict } = await statusWhen(
      round,
      node,
      'misses the witness',
      ({ witness }) => witness?.problem != null,
    );
    round.check(
      `${node.name} tells it`,
      /^served; .*WITNESS_UNREACHABLE/.test(verdict.line),
      verdict.line,
    );
  }
  await answered(round);
}

/** Each server owns a group, so whichever reaches the witness first has one to take. */
async function loseWholeNetwork(round: Round): Promise<void> {
  const { site } = round;
  const { standby, epoch } = round.roles();
  await round.inject(move, standby, { lasts: 0 });
  await servedAfter(round, epoch);
  const epochs = () => site.groups.map((group) => site.ownerOf(group).epoch).join();
  const before = epochs();
  for (const lasts of OUTAGES_MS) {
    await round.inject(switchOutage, standby, { lasts });
    await round.recover();
    round.check(`an outage of ${lasts} ms moves no group`, epochs() === before);
  }
  for (const { outagesMs, upMs } of FLAPS) {
    for (const lasts of outagesMs) {
      const heal = await round.inject(switchOutage, standby);
      await pause(lasts);
      await heal();
      await pause(upMs);
    }
    await round.recover();
    round.check(`outages of ${outagesMs.join(', ')} ms move no group`, epochs() === before);
  }
}

export const TWO_SERVER_CASES: readonly Case[] = [
  {
    site: SITE,
    name: 'two-servers-owner',
    about: 'the owner loses its power, and the other server goes on with the witness',
    play: loseOwner,
  },
  {
    site: SITE,
    name: 'two-servers-standby',
    about: 'the other server loses its power, and the owner serves on',
    play: loseStandby,
  },
  {
    site: SITE,
    name: 'two-servers-cut',
    about: 'the servers lose each other, and only one goes on',
    play: cutInterconnects,
  },
  {
    site: SITE,
    name: 'two-servers-witness',
    about: 'the witness is gone: both servers say so, and nothing else happens',
    play: loseWitness,
  },
  {
    site: SITE,
    name: 'two-servers-freeze',
    about: 'a frozen owner thaws after the takeover',
    play: (round) => freezeOwner(round),
  },
  {
    name: 'two-servers-outage',
    about: 'the whole network fails, including the way to the witness, and no group moves',
    site: { setup: twoServers, workloads: [ledger, ledger] },
    play: loseWholeNetwork,
  },
];
