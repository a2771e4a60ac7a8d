/** Legs that return from a snapshot. `equal-legs` and `lost-writes` show whether an old one has passed as current. */
import { COMMIT_OF_0_2_0, PREVIOUS_COMMIT } from '../../../e2e/support/releases.ts';
import { diskErrors, exportKill, restoredLeg } from '../faults/mirror.ts';
import { groupStop, move, restart, stop } from '../faults/operator.ts';
import type { Machine } from '../lab.ts';
import { generationIn } from '../leg-images.ts';
import { localDevice, localImage } from '../local-disks.ts';
import type { Round } from '../loop/round.ts';
import { bundledProgram, programOfCommit } from '../program.ts';
import { MIRROR } from '../setups/mirror.ts';
import { installCommand } from '../systemd-unit.ts';
import type { Case } from './case.ts';
import { legsAreFree, mirrorWhen, redundant, typed } from './mirror-steps.ts';
import { legOf, ON_A_MIRROR, onMirror } from './mirrors.ts';
import { afterWrites } from './services.ts';
import { said, servedAfter, servedElsewhere } from './steps.ts';

const [LEG, SNAPSHOT] = [localDevice(0), localDevice(1)];

const copyDisk = (node: Machine, from: string, to: string) =>
  node.ok(`dd if=${from} of=${to} bs=1M iflag=direct oflag=direct conv=fsync status=none`);

/** With the file system frozen, as a hypervisor's agent does it. */
async function snapshotBothLegs(round: Round): Promise<void> {
  const { owner } = round.roles();
  const [directory] = round.group.directories;
  await owner.ok(`fsfreeze --freeze ${directory}`);
  await Promise.all(round.site.lab.nodes.map((node) => copyDisk(node, LEG, SNAPSHOT)));
  await owner.ok(`fsfreeze --unfreeze ${directory}`);
}

/** Leaves snapshots whose era is later than that of the legs, and which lack writes from before the mark. */
async function outliveSnapshots(round: Round): Promise<void> {
  const first = round.roles();
  await first.owner.ok(
    `for _ in $(seq 60); do dmsetup message holdfast+${round.group.name}+${MIRROR} 0 checkpoint; done`,
    round.limitMs,
  );
  await snapshotBothLegs(round);
  // The next owner formats the era metadata.
  const repair = await round.inject(diskErrors, first.owner);
  const second = await servedElsewhere(round, first.owner, first.epoch);
  await repair();
  await redundant(round);
  await second.ok(
    `dd if=/dev/urandom of=${round.group.directories[0]}/late bs=1M count=6 conv=fsync status=none`,
  );
  const from = round.site.recorder.log.length;
  await round.inject(exportKill, second);
  await said(round, second, /^history: mirror-synced/, from);
}

async function restoreStandbyAndMove(round: Round): Promise<void> {
  const { owner, standby, epoch } = round.roles();
  const sum = `md5sum ${round.group.directories[0]}/late`;
  const before = await owner.ok(sum);
  const start = await round.inject(stop, standby);
  await mirrorWhen(round, 'the standby is dead', ({ problem }) => problem?.code === 'NODE_DEAD');
  await copyDisk(standby, SNAPSHOT, LEG);
  await start();
  await redundant(round);
  await round.inject(move, standby, { lasts: 0 });
  await servedElsewhere(round, owner, epoch);
  round.check('the synced file is there', (await standby.exec(sum)).output === before);
}

async function restoreAfterNewEras(round: Round): Promise<void> {
  await outliveSnapshots(round);
  await restoreStandbyAndMove(round);
}

async function restoreAfterUpgrade(round: Round): Promise<void> {
  const { site } = round;
  await outliveSnapshots(round);
  const { owner, standby, epoch } = round.roles();
  for (const program of [await programOfCommit(PREVIOUS_COMMIT), await bundledProgram()]) {
    for (const node of [standby, owner]) {
      await node.ok(installCommand(program));
      await (await round.inject(restart, node))();
      await site.all.whole();
    }
  }
  for (const node of site.lab.nodes)
    await round.until(`the leg of ${node.name} has a generation`, () =>
      generationIn(localImage(site.lab, node.id, legOf(round, node))),
    );
  await afterWrites(round, 10);
  round.check('the group has run on', round.roles().epoch === epoch);
  await mirrorWhen(
    round,
    'it has changed over to encryption',
    ({ state, link }) => state === 'redundant' && link?.isEncrypted === true,
  );
  await restoreStandbyAndMove(round);
  const label = await standby.ok(`head -n 1 ${LEG}`);
  round.check('the leg has kept its geometry', label.startsWith('Holdfast mirror 1 '), label);
}

/** The log calls both legs current. The snapshot is only seconds old, but the stop has set a mark. */
async function restorePreferredNodeWhileStopped(round: Round): Promise<void> {
  const { owner, epoch } = round.roles();
  const preferred = round.site.lab.guest(1);
  await snapshotBothLegs(round);
  await afterWrites(round, 50);
  const start = await round.inject(groupStop, owner);
  await legsAreFree(round);
  await copyDisk(preferred, SNAPSHOT, LEG);
  await start();
  await servedElsewhere(round, preferred, epoch);
}

/** The owner keeps its stack through the stop. Its newer data wait in a file, so that no client loses a write. */
async function restoreOnlyLegWhileStopped(round: Round): Promise<void> {
  const { owner, standby } = round.roles();
  await snapshotBothLegs(round);
  const startStandby = await round.inject(stop, standby);
  await afterWrites(round, 50);
  const start = await round.inject(groupStop, owner);
  await mirrorWhen(round, 'it has stopped', (_, group) => group.owner === null);
  await owner.ok(`dd if=${LEG} of=/run/newest bs=1M iflag=direct status=none`);
  await copyDisk(owner, SNAPSHOT, LEG);
  const before = await standby.ok(`md5sum ${LEG}`);
  await startStandby();
  await start();
  await mirrorWhen(round, 'no leg is current', ({ state }) => state === 'no-current-leg');
  await legsAreFree(round);
  round.check('the other leg is unchanged', (await standby.ok(`md5sum ${LEG}`)) === before);
  // An operator's dd brings the newest generation back long before the newest data.
  await owner.ok(`dd if=/run/newest of=${LEG} bs=1M count=3 oflag=direct status=none`);
  await (await round.inject(restart, owner))();
  await round.site.all.whole();
  await typed(round, `cleanup ${round.group.name} --no-wait`);
  await mirrorWhen(round, 'the half-restored leg is refused', (_, { preflight }) =>
    preflight.some(({ node, code }) => node === owner.name && code === 'MIRROR_LEG_ROLLED_BACK'),
  );
  round.check('the other leg is still unchanged', (await standby.ok(`md5sum ${LEG}`)) === before);
  await owner.ok(`dd if=/run/newest of=${LEG} bs=1M oflag=direct conv=fsync; rm /run/newest`);
  await typed(round, `mirror trust ${round.group.name} ${owner.name} --yes`);
}

/** Only the mirror runs between the snapshots and their restore, so no client loses a write. */
async function restoreBothLegs(round: Round): Promise<void> {
  const { name } = round.group;
  const { nodes } = round.site.lab;
  const { owner, epoch } = round.roles();
  const start = await round.inject(groupStop, owner);
  await legsAreFree(round);
  await Promise.all(nodes.map((node) => copyDisk(node, LEG, SNAPSHOT)));
  const from = round.site.recorder.log.length;
  await typed(round, `maintenance --group ${name} --up-to ${MIRROR}`);
  await said(round, owner, /^history: mirror-synced/, from);
  await typed(round, `stop ${name}`);
  await legsAreFree(round);
  await Promise.all(nodes.map((node) => copyDisk(node, SNAPSHOT, LEG)));
  await start();
  await mirrorWhen(round, 'no leg is current', ({ state }) => state === 'no-current-leg');
  const { output } = await round.site.holdfast(`why ${name}`);
  round.check('`why` names the way out', output.includes(`mirror trust ${name}`), output);
  await typed(round, `mirror trust ${name} node1 --yes`);
  await servedAfter(round, epoch);
}

/** The fault of the loop. Its first use takes the snapshots, and its second one restores an older image. */
async function restoreAtBoot(round: Round): Promise<void> {
  for (const role of ['standby', 'owner'] as const) {
    const from = round.site.recorder.log.length;
    const { owner, standby, [role]: node } = round.roles();
    const boot = await round.inject(restoredLeg, node);
    await said(round, node === owner ? standby : owner, /^history: mirror-alone/, from);
    await afterWrites(round, 20);
    await boot();
    await redundant(round);
  }
}

/** They use the spare disks for their snapshots. */
const WITH_SNAPSHOTS = { ...ON_A_MIRROR };

export const OLD_LEG_CASES: readonly Case[] = [
  onMirror(
    'snapshot-of-old-eras',
    'the standby returns to a snapshot from before the eras began again',
    restoreAfterNewEras,
    WITH_SNAPSHOTS,
  ),
  onMirror(
    'snapshot-while-stopped',
    'the preferred node of a stopped group returns to a snapshot',
    restorePreferredNodeWhileStopped,
    WITH_SNAPSHOTS,
  ),
  onMirror(
    'snapshot-of-only-leg',
    'the only current leg of a stopped group returns to a snapshot, and overwrites nothing',
    restoreOnlyLegWhileStopped,
    WITH_SNAPSHOTS,
  ),
  onMirror(
    'snapshot-of-both',
    'both legs return to a snapshot, and the operator trusts one',
    restoreBothLegs,
    WITH_SNAPSHOTS,
  ),
  onMirror('snapshot-at-boot', 'each node boots from a snapshot', restoreAtBoot, WITH_SNAPSHOTS),
  onMirror(
    'snapshot-of-previous-release',
    'a mirror of release 0.2.0 serves through two upgrades, and notices an old snapshot',
    restoreAfterUpgrade,
    { ...ON_A_MIRROR, firstCommit: COMMIT_OF_0_2_0 },
  ),
];
