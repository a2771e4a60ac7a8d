/** On ext4, nginx has a mount of its own inside the group's file system. It must not get in the way of a failover. */
import { freeze } from '../faults/machine.ts';
import { move, restart } from '../faults/operator.ts';
import type { Machine } from '../lab.ts';
import type { Round } from '../loop/round.ts';
import { nginx } from '../workloads/file-services.ts';
import type { Case } from './case.ts';
import { NATIVE } from './sites.ts';
import { groupWhen, returnsAsStandby, servedAfter, servedElsewhere, viewWhen } from './steps.ts';

const WITH_NGINX = { ...NATIVE, workloads: [nginx] };

async function checkMounts(round: Round, owner: Machine): Promise<void> {
  const [directory] = round.group.directories;
  const mounts = await owner.ok(`findmnt -rno TARGET | grep ^${directory}`);
  const isComplete = mounts.trim() === `${directory}\n${directory}/data/incoming`;
  round.check(`${owner.name} has the file system and the mount for uploads`, isComplete, mounts);
}

const hasDroppedMounts = (round: Round, node: Machine) =>
  viewWhen(round, node, 'has dropped its mounts', ({ mounts }) =>
    mounts.every(({ path }) => !round.group.directories.some((top) => path.startsWith(top))),
  );

async function moveTo(round: Round, node: Machine): Promise<void> {
  const { owner, epoch } = round.roles();
  await groupWhen(round, owner, `${node.name} is eligible`, ({ preflight }) =>
    preflight.some((report) => report.node === node.name && report.eligible),
  );
  await round.inject(move, node, { lasts: 0 });
  round.check(`${node.name} takes uploads`, (await servedAfter(round, epoch)) === node);
  await checkMounts(round, node);
  await hasDroppedMounts(round, owner);
}

export const UPLOAD_CASES: readonly Case[] = [
  {
    name: 'uploads-restart',
    about: 'a move of nginx after a restart of the daemon leaves no mount',
    site: WITH_NGINX,
    async play(round) {
      const { owner, standby } = round.roles();
      await checkMounts(round, owner);
      const isRestarted = await round.inject(restart, owner);
      await isRestarted();
      await round.site.all.whole();
      await moveTo(round, standby);
    },
  },
  {
    name: 'uploads-freeze',
    about: 'an owner of nginx that was frozen drops its mounts, and can take the group again',
    site: WITH_NGINX,
    async play(round) {
      const { owner, epoch } = round.roles();
      const thaw = await round.inject(freeze, owner);
      await checkMounts(round, await servedElsewhere(round, owner, epoch));
      await returnsAsStandby(round, thaw);
      await hasDroppedMounts(round, owner);
      await moveTo(round, owner);
    },
  },
];
