/** What surrounds a mirror: firewalls, backup programs, two networks, larger disks, and older data. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ownMapName } from '../../../../src/linux/disk/map-names.ts';
import { MIB } from '../../../../src/mirror/geometry.ts';
import { exportKill } from '../faults/mirror.ts';
import { move, stop } from '../faults/operator.ts';
import { commandsUnder } from '../first-hour/manual.ts';
import { guestAddress } from '../kernel/index.ts';
import type { Machine } from '../lab.ts';
import { flushLocalDisks, localDevice, localImage } from '../local-disks.ts';
import type { Round } from '../loop/round.ts';
import type { SiteChoice } from '../loop/site.ts';
import { MIRROR } from '../setups/mirror.ts';
import type { Case } from './case.ts';
import { mirrorWhen, redundant, removeGroup, setParameters, typed } from './mirror-steps.ts';
import { DISK_MB, EXPORT_PORTS, legOf, ON_A_MIRROR, onMirror, routing } from './mirrors.ts';
import { afterWrites } from './services.ts';
import { hiccup, said, servedElsewhere } from './steps.ts';

const SPARE = localDevice(1);

/** Ends the pairing, and waits for the next one. */
async function pairAgain(round: Round): Promise<void> {
  const { owner } = round.roles();
  const from = round.site.recorder.log.length;
  await round.inject(exportKill, owner);
  await said(round, owner, /^history: mirror-synced/, from);
}

async function contentOfLeg(round: Round, node: Machine): Promise<Buffer> {
  await flushLocalDisks(node);
  return readFileSync(localImage(round.site.lab, node.id, legOf(round, node)));
}

async function closeFirewall(round: Round): Promise<void> {
  const { name } = round.group;
  const { owner, standby } = round.roles();
  await round.inject(hiccup('firewall', routing(`sport ${EXPORT_PORTS} blackhole`)), standby);
  await round.inject(exportKill, standby);
  await said(round, owner, /^history: mirror-alone/);
  const before = await contentOfLeg(round, standby);
  await mirrorWhen(
    round,
    'no link is made',
    ({ problem }) => problem?.code === 'MIRROR_LINK_FAILED',
  );
  await round.inject(stop, owner);
  const { legs } = await mirrorWhen(
    round,
    'the owner is dead',
    ({ problem }) => problem?.code === 'NODE_DEAD',
  );
  const state = legs.find(({ node }) => node === standby.name)?.state;
  round.check('the leg is still stale', state === 'stale', state);
  round.check('the leg is unchanged', before.equals(await contentOfLeg(round, standby)));
  const { output } = await round.site.holdfast(`mirror trust ${name} ${standby.name}`, standby);
  round.check('`mirror trust` offers it', output.includes('NOT_CONFIRMED'), output);
}

async function runBeforeCopy(round: Round): Promise<void> {
  const { owner, standby } = round.roles();
  const script = `test -e /run/may-copy || { echo the pool is full >&2; exit 3; }
    dd if=$HOLDFAST_DEVICE of=${SPARE} bs=1M iflag=direct conv=fsync && echo $HOLDFAST_SOURCE >> /run/snapshots`;
  await setParameters(round, { 'before-copy': ['/bin/sh', '-c', script] });
  await round.inject(exportKill, standby);
  await said(round, owner, /^history: mirror-alone/);
  const before = await contentOfLeg(round, standby);
  await mirrorWhen(
    round,
    'the copy waits',
    ({ problem }) => problem?.code === 'MIRROR_BEFORE_COPY_FAILED',
  );
  const { output } = await round.site.holdfast('status');
  round.check('`status` has the words of the command', output.includes('the pool is full'), output);
  await afterWrites(round, 50);
  await standby.ok('touch /run/may-copy');
  await redundant(round);
  const snapshot = readFileSync(localImage(round.site.lab, standby.id, 1));
  round.check('the snapshot has the stale leg, byte for byte', snapshot.equals(before));
  const runs = await standby.ok(
    `cat /run/snapshots; dd if=/dev/zero of=${SPARE} bs=1M count=${DISK_MB} conv=fsync status=none`,
  );
  round.check('the command has succeeded once', runs === `${owner.name}\n`, runs);
  await setParameters(round, {});
}

async function holdDeviceOpen(round: Round): Promise<void> {
  const { owner, standby, epoch } = round.roles();
  const device = `/dev/mapper/${ownMapName(round.group.name, MIRROR)}`;
  const pid = (await owner.ok(`cd /; sleep 600 <${device} >/dev/null 2>&1 & echo $!`)).trim();
  await round.inject(move, standby, { lasts: 0 });
  await servedElsewhere(round, owner, epoch);
  await mirrorWhen(
    round,
    'the device is open',
    ({ problem }) => problem?.code === 'MIRROR_DEVICE_OPEN',
  );
  const { output } = await round.site.holdfast('status');
  round.check('`status` names the process', output.includes(`${pid} (sleep`), output);
  await owner.ok(`kill ${pid}`);
}

async function chooseInterconnect(round: Round): Promise<void> {
  const { owner, standby } = round.roles();
  const pairsOver = async (interconnect: string, network: 1 | 2) => {
    await pairAgain(round);
    const link = await owner.ok(`ss -Htn state established 'dport >= 7900 and dport <= 7999'`);
    round.check(
      `the data go over ${interconnect}`,
      link.includes(guestAddress(standby.id, network)),
      link,
    );
    const status = await typed(round, 'status');
    round.check('`status` says so', status.includes(`over ${interconnect}`));
  };
  await pairsOver('lan-a', 1);
  await pairsOver('lan-a', 1);
  await setParameters(round, { interconnect: 'lan-b' });
  await pairsOver('lan-b', 2);
  await pairsOver('lan-b', 2);
  await setParameters(round, {});
}

/** The legs are the first part of the spare disks, and begin with unequal sizes. */
async function grow(round: Round): Promise<void> {
  const { site } = round;
  const [first, second] = [site.lab.guest(1), site.lab.guest(2)];
  const [leg, directory] = ['/dev/mapper/growing', '/srv/growing'];
  const resize = (node: Machine, verb: 'create' | 'load', mib: number) =>
    node.ok(`export DM_DISABLE_UDEV=1
      dmsetup ${verb} growing --table '0 ${(mib * MIB) / 512} linear ${SPARE} 0' && dmsetup resume --nolockfs growing`);
  const sizeOn = async (node: Machine) =>
    Number(await node.ok(`blockdev --getsize64 /dev/mapper/${ownMapName('growing', MIRROR)}`)) /
    MIB;
  await Promise.all([resize(first, 'create', 40), resize(second, 'create', 36)]);
  const resources = [
    { type: 'mirror', legs: { node1: leg, node2: leg } },
    { type: 'filesystem', directory },
  ];
  await site.apply([{ name: 'growing', preferred: ['node1'], resources }], '--no-wait');
  await typed(round, 'mirror create growing', first);
  await redundant(round, 'growing');
  round.check('the smaller disk decides', (await sizeOn(first)) === 33);

  await Promise.all([resize(first, 'load', DISK_MB), resize(second, 'load', DISK_MB)]);
  const asked = (await site.holdfast('disk grow growing')).output;
  round.check(
    'it announces the restart',
    /NOT_CONFIRMED.*restarts growing once/s.test(asked),
    asked,
  );
  round.say(await typed(round, 'disk grow growing --yes'));
  await redundant(round, 'growing');
  await first.ok(`dd if=/dev/urandom of=${directory}/large bs=1M count=40 conv=fsync status=none`);
  const sum = await first.ok(`md5sum ${directory}/large`);
  await typed(round, 'move growing node2');
  round.check('the mirror has grown', (await sizeOn(second)) === DISK_MB - 3);
  round.check('the new space is mirrored', (await second.ok(`md5sum ${directory}/large`)) === sum);
  await redundant(round, 'growing');
  await typed(round, 'mirror verify growing');
  await removeGroup(round, 'growing', leg);
  for (const node of site.lab.nodes) await node.ok('DM_DISABLE_UDEV=1 dmsetup remove growing');
}

const WITH_DRBD: SiteChoice = {
  ...ON_A_MIRROR,
  setup: {
    ...ON_A_MIRROR.setup,
    machines(...args) {
      const machines = ON_A_MIRROR.setup.machines(...args);
      return { ...machines, needs: { ...machines.needs, drbdadm: 'drbd-utils' } };
    },
  },
};
/** The names that docs/install/from-pacemaker.md uses. */
const OLD = { disk: '/dev/disk/by-id/virtio-db', directory: '/srv/old' } as const;
/** The guests have no SSH server. */
const SSH = {
  server: `printf '#!/bin/sh\\nread -r line; exec sh -c "$line"\\n' > /run/remote; chmod +x /run/remote
    busybox nc -l -p 22 -e /run/remote </dev/null >/dev/null 2>&1 &`,
  client: `ssh() { shift; { echo "$*"; cat; } | busybox nc ${guestAddress(2, 1)} 22; }`,
};

async function startDrbd({ site: { lab } }: Round): Promise<void> {
  const hosts = lab.nodes.map(
    ({ id, name }) => `on ${name} { address ${guestAddress(id, 1)}:7789; }`,
  );
  const configuration = `global { usage-count no; }
    resource r0 { device /dev/drbd0; disk ${OLD.disk}; meta-disk internal; ${hosts.join(' ')} }`;
  for (const node of lab.nodes)
    await node.ok(`set -e; modprobe drbd usermode_helper=/bin/true; echo '${configuration}' > /etc/drbd.conf
      mkdir -p /dev/disk/by-id /var/lock; ln -s ${SPARE} ${OLD.disk}; drbdadm create-md r0; drbdadm up r0`);
  await lab.guest(1).ok(`set -e; until grep -q cs:Connected /proc/drbd; do sleep 0.3; done
    drbdsetup new-current-uuid 0 --clear-bitmap; drbdadm primary r0; mkfs.ext4 -q /dev/drbd0
    mkdir -p ${OLD.directory}; mount /dev/drbd0 ${OLD.directory}; cd ${OLD.directory}
    install -d -m 700 -o 123 -g 456 data; head -c 5M /dev/urandom > data/orders`);
}

async function migrateFromDrbd(round: Round): Promise<void> {
  const { lab } = round.site;
  const describe = (directory: string) =>
    `cd ${directory}; stat -c '%a %u %g' data; md5sum data/orders`;
  await startDrbd(round);
  const before = await lab.guest(1).ok(describe(OLD.directory));
  const manual = readFileSync(
    new URL('../../../../docs/install/from-pacemaker.md', import.meta.url),
    'utf8',
  );
  const [, file = ''] = /```yaml\n([^`]*type: mirror[^`]*)```/.exec(manual) ?? [];
  writeFileSync(join(lab.guest(2).share, 'shop.yaml'), file);
  await lab.guest(2).ok(SSH.server);
  for (const { on, text } of commandsUnder('Move onto a mirror')) {
    const node = lab.guest(on === 'node1' ? 1 : 2);
    const output = await node.ok(`cd /lab; ${SSH.client}; ${text}`, round.limitMs);
    round.say(`${on}# ${text}\n${output}`);
  }
  await redundant(round, 'shop');
  await typed(round, 'move shop node1');
  round.check(
    'the old disk serves the data',
    (await lab.guest(1).ok(describe('/srv/shop'))) === before,
  );
  await removeGroup(round, 'shop', SPARE);
}

/** They use the spare disks, and leave them empty. */
const WITH_SPARE_DISKS = { ...ON_A_MIRROR };

export const MIRROR_UPKEEP_CASES: readonly Case[] = [
  onMirror(
    'firewall',
    'a leg to which no copy can begin stays usable',
    closeFirewall,
    WITH_SPARE_DISKS,
  ),
  onMirror(
    'reader',
    'a process keeps the device open on the old owner',
    holdDeviceOpen,
    WITH_SPARE_DISKS,
  ),
  onMirror(
    'interconnect',
    'the data stay on the interconnect that is preferred',
    chooseInterconnect,
    WITH_SPARE_DISKS,
  ),
  onMirror(
    'before-copy',
    "a copy waits for the operator's snapshot",
    runBeforeCopy,
    WITH_SPARE_DISKS,
  ),
  onMirror('grow', 'a mirror grows with its disks', grow, WITH_SPARE_DISKS),
  onMirror(
    'from-drbd',
    'docs/install/from-pacemaker.md leads from DRBD to a mirror',
    migrateFromDrbd,
    WITH_DRBD,
  ),
];
