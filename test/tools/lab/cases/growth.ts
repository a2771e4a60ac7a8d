/** A LUN is enlarged, and `holdfast disk grow` makes its space usable while the group serves. */
import { powerLoss } from '../faults/machine.ts';
import type { Machine } from '../lab.ts';
import type { Round } from '../loop/round.ts';
import { growing, growingMultipath } from '../setups/growing.ts';
import { pgbench } from '../workloads/databases.ts';
import type { Case } from './case.ts';
import { GUESTS } from './sites.ts';
import { answered, hiccup, servedElsewhere } from './steps.ts';

const MORE_MB = 512;

async function mebibytesOn({ group }: Round, node: Machine): Promise<number> {
  return Number(await node.ok(`df -m --output=size ${group.directories[0]} | tail -n1`));
}

/** Enlarges the group's LUN and grows it from a standby. It needs a set-up of `setups/growing.ts`. Returns MiB. */
export async function growDisk(round: Round): Promise<number> {
  const { site, group } = round;
  const { owner, standby, epoch } = round.roles();
  const grow = async () => {
    const { status, output } = await site.holdfast(`disk grow ${group.name}`, standby);
    round.check('disk grow succeeds', status === 0, output.trim());
    return output;
  };
  const before = await mebibytesOn(round, owner);
  const processes = `pgrep -of '${group.program}'`;
  const [pid, failedWrites] = [await owner.ok(processes), group.clients.failedWrites];
  await site.lab.enlargeLun(group.luns[0] ?? 0, MORE_MB);
  await grow();
  const after = await mebibytesOn(round, owner);
  round.check(
    'the file system has grown',
    after > before + 0.9 * MORE_MB,
    `${before} to ${after} MiB`,
  );
  round.check('a second growth finds nothing', (await grow()).includes('nothing to grow'));
  await answered(round);
  round.check('the application keeps its process', (await owner.ok(processes)) === pid);
  round.check(
    'no transaction fails',
    group.clients.failedWrites === failedWrites,
    group.clients.lastError,
  );
  round.check('the group keeps its epoch', round.roles().epoch === epoch);
  return after;
}

async function failOver(round: Round, mebibytes: number): Promise<void> {
  const { owner, epoch } = round.roles();
  await round.inject(powerLoss, owner);
  const next = await servedElsewhere(round, owner, epoch);
  round.check('the next owner has all the space', (await mebibytesOn(round, next)) === mebibytes);
}

async function growAndFailOver(round: Round): Promise<void> {
  const mebibytes = await growDisk(round);
  const sizes = await Promise.all(
    round.site.lab.nodes.map((node) => node.ok('blockdev --getsize64 /dev/lab/lun0')),
  );
  round.check('all nodes see the same size', new Set(sizes).size === 1);
  await failOver(round, mebibytes);
}

/** No standby hears of this growth, and the owner dies while it may be only in the journal. */
async function growUnheard(round: Round): Promise<void> {
  const { site, group } = round;
  const { owner } = round.roles();
  const byHand = hiccup('growth by hand', async () => {
    await site.lab.enlargeLun(0, MORE_MB);
    await owner.ok(`losetup -c /dev/lab/lun0; xfs_growfs -d ${group.directories[0]}`);
    return async () => {};
  });
  await round.inject(byHand, owner);
  await answered(round);
  await failOver(round, await mebibytesOn(round, owner));
}

const site = { setup: growing, workloads: [pgbench] };

export const GROWTH_CASES: readonly Case[] = [
  {
    name: 'grow',
    about: 'the disk grows under pgbench, and then its owner loses its power',
    site,
    play: growAndFailOver,
  },
  {
    name: 'grow-unheard',
    about: 'a standby that has missed a growth takes over',
    site,
    play: growUnheard,
  },
  {
    name: 'grow-multipath',
    about: 'ext4 grows on a multipath map, and then its owner loses its power',
    site: { ...GUESTS, setup: growingMultipath },
    play: growAndFailOver,
  },
];
