/**
 * How much is copied on legs of 2 TiB, after a database of 500 GiB has changed 1,000 pages. Only the first 64 MiB of
 * these legs store anything, so their group has no file system.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MIB } from '../../../../src/mirror/geometry.ts';
import { powerLoss } from '../faults/machine.ts';
import { stop } from '../faults/operator.ts';
import type { Machine } from '../lab.ts';
import { localDevice } from '../local-disks.ts';
import type { Round } from '../loop/round.ts';
import type { SiteChoice } from '../loop/site.ts';
import { MIRROR } from '../setups/mirror.ts';
import type { Case } from './case.ts';
import { mirrorWhen, redundant, removeGroup, typed } from './mirror-steps.ts';
import { DISK_MB, ON_A_MIRROR, onMirror } from './mirrors.ts';

const GIB = 1_024 * MIB;
const GROUP = 'large';
const LEG = '/dev/mapper/large';
const TOP = `holdfast+${GROUP}+${MIRROR}`;
const [REAL_SECTORS, ALL_SECTORS] = [(DISK_MB * MIB) / 512, (2_048 * GIB) / 512];

const ON_LARGE_LEGS: SiteChoice = {
  ...ON_A_MIRROR,
  setup: {
    ...ON_A_MIRROR.setup,
    async afterBoot(node) {
      await ON_A_MIRROR.setup.afterBoot?.(node);
      const table = `0 ${REAL_SECTORS} linear ${localDevice(1)} 0\n${REAL_SECTORS} ${ALL_SECTORS - REAL_SECTORS} zero`;
      await node.ok(`echo '${table}' | DM_DISABLE_UDEV=1 dmsetup create large`);
    },
  },
};

/** Marks each region of the plan as copied. The daemon resumes the map, and dm-mirror then reads the plan again. */
const SKIP_COPY = `use IO::Handle;
  \`dmsetup table ${TOP}+pair\` =~ /disk 2 7:(\\d+)/ or exit;
  open my $plan, '+<', "/dev/loop$1" or die;
  system 'dmsetup suspend --nolockfs --noflush ${TOP}+pair';
  sysseek $plan, 1024, 0; syswrite $plan, "\\xff" x 32768; $plan->sync;`;

const SCATTER = `perl -MIO::Handle -e 'open F, "+<", "/dev/mapper/${TOP}" or die;
  for (1..1000) { sysseek F, $_ * ${GIB / 2}, 0; syswrite F, "x" x 4096 } F->sync or die'`;

/** The first copy would take hours, and both legs are empty. The group then runs on node1. */
const withLargeMirror =
  (play: Case['play'], more: readonly object[] = []): Case['play'] =>
  async (round) => {
    const { site } = round;
    const first = site.lab.guest(1);
    const legs = { node1: LEG, node2: LEG };
    const resources = [{ name: MIRROR, type: 'mirror', legs }, ...more];
    await site.apply([{ name: GROUP, preferred: ['node1'], resources }], '--no-wait');
    await typed(round, `mirror create ${GROUP}`, first);
    writeFileSync(join(first.share, 'skip-copy.pl'), SKIP_COPY);
    await round.until('the first copy is skipped', async () => {
      await first.exec('DM_DISABLE_UDEV=1 perl /lab/skip-copy.pl');
      const group = (await site.currentStatus())?.groups.find(({ group }) => group === GROUP);
      return group?.mirrors?.[0]?.state === 'redundant';
    });
    await play(round).finally(() => removeGroup(round, GROUP, LEG));
  };

/** As the kernels have counted it. */
async function bytesWrittenToLegs({ site }: Round): Promise<number> {
  const count = async (node: Machine) =>
    Number(await node.ok(`awk '{ print $7 }' /sys/dev/block/$(stat -Lc %Hr:%Lr ${LEG})/stat`));
  const sectors = await Promise.all(site.lab.nodes.map(count));
  return 512 * sectors.reduce((sum, each) => sum + each);
}

async function copiesLittle(
  round: Round,
  what: string,
  owner: Machine,
  step: () => Promise<unknown>,
) {
  await owner.ok(SCATTER, round.limitMs);
  const before = await bytesWrittenToLegs(round);
  await step();
  await redundant(round, GROUP);
  const bytes = (await bytesWrittenToLegs(round)) - before;
  round.check(`${what} copies at most 1 GiB`, bytes <= GIB, `${Math.ceil(bytes / MIB)} MiB`);
}

async function takePlannedSteps(round: Round): Promise<void> {
  const [first, second] = [round.site.lab.guest(1), round.site.lab.guest(2)];
  await copiesLittle(round, 'a stop', first, async () => {
    await typed(round, `stop ${GROUP}`);
    await typed(round, `start ${GROUP}`);
  });
  await copiesLittle(round, "the standby's shutdown", first, async () => {
    const start = await round.inject(stop, second);
    await mirrorWhen(round, 'node2 is dead', ({ problem }) => problem?.code === 'NODE_DEAD', GROUP);
    await start();
  });
  await copiesLittle(round, 'a move', first, () => typed(round, `move ${GROUP} node2`));
}

const ONLY_ON_NODE1 = {
  name: 'app',
  type: 'application',
  command: ['/bin/sh', '-c', 'test $HOLDFAST_NODE = node1 && touch /run/ready && exec sleep 3000'],
  readiness: { command: ['/usr/bin/test', '-e', '/run/ready'] },
};
const LONGEST_RETURN_MS = 30_000;

async function failMove(round: Round): Promise<void> {
  await copiesLittle(round, 'a move that fails', round.site.lab.guest(1), async () => {
    const beganAt = Date.now();
    await round.site.command(`groups/${GROUP}/move`, { to: 'node2', locationPreferenceMs: 0 });
    await mirrorWhen(
      round,
      'it is back on node1',
      (_, { owner, phase, failures }) =>
        owner === 'node1' && phase === 'serving' && failures.length > 0,
      GROUP,
    );
    const tookMs = Date.now() - beganAt;
    round.say(`the group is back after ${tookMs} ms`);
    if (tookMs > LONGEST_RETURN_MS) round.findings.timing.push(`the return took ${tookMs} ms`);
  });
}

async function losePower(round: Round): Promise<void> {
  const first = round.site.lab.guest(1);
  await first.ok(SCATTER, round.limitMs);
  const boot = await round.inject(powerLoss, first);
  await mirrorWhen(round, 'node2 owns it', (_, { owner }) => owner === 'node2', GROUP);
  await boot();
  const { copy } = await mirrorWhen(round, 'it copies', ({ state }) => state === 'copying', GROUP);
  const gib = (copy?.totalBytes ?? Infinity) / GIB;
  round.check('the copy has at most 50 GiB', gib <= 50, `${gib.toFixed(1)} GiB`);
}

export const LARGE_LEG_CASES: readonly Case[] = [
  onMirror(
    'large-planned',
    "a stop, the standby's shutdown and a move copy nothing that both legs have",
    withLargeMirror(takePlannedSteps),
    ON_LARGE_LEGS,
  ),
  onMirror(
    'large-failed-move',
    'a move that fails goes back at once',
    withLargeMirror(failMove, [ONLY_ON_NODE1]),
    ON_LARGE_LEGS,
  ),
  onMirror(
    'large-power-loss',
    'the copy after a power loss is in proportion to the changes',
    withLargeMirror(losePower),
    ON_LARGE_LEGS,
  ),
];
