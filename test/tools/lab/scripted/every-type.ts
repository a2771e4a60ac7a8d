/**
 * Starts each type of resource under the package's unit, on Debian's ordinary kernel that has just booted.
 *
 * The unit binds every tool that the daemon starts, and many tools need a right only at their first use after a boot.
 * So nobody opens a disk or starts a container by hand on node1, as on a real standby. node2 prepares the disks, and
 * is the mirror's other leg.
 * At the end, an application forks without end. The sabotage `strict-unit` forbids modules and AppArmor profiles.
 */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { packageVersion } from '../../../../config/package/bundle.ts';
import { hasLegs } from '../../../../src/cluster/mirror.ts';
import type { ClusterStatus } from '../../../../src/operator/api/operator.ts';
import type { GroupStatus } from '../../../../src/operator/api/schemas.ts';
import { busyboxImage } from '../../../resources/support/busybox-image.ts';
import { provideBuild } from '../../sandbox/builds.ts';
import { askSocket } from '../daemon-command.ts';
import { hand, Installer, LIMIT_MS } from '../first-hour/installer.ts';
import { TWO_NODES } from '../first-hour/manual.ts';
import { until } from '../kernel/index.ts';
import { repositoryRoot } from '../kernel/kernel-lab.ts';
import type { Machine } from '../lab.ts';
import type { Scenario, ScenarioContext } from '../scenario.ts';
import {
  BOMB_FUSE,
  KEY_FILE,
  resourcesOf,
  SEGMENT,
  TRIALS,
  type Trial,
  UNIT,
  VOLUME,
} from './every-type-groups.ts';

const PACKAGES =
  `libatomic1 nftables openssl e2fsprogs xfsprogs gfs2-utils fdisk psmisc lvm2 thin-provisioning-tools
  cryptsetup-bin qemu-utils nfs-kernel-server postgresql mariadb-server redis-server nginx samba opensmtpd podman crun
  smbclient resource-agents`.split(/\s+/);
const ON_DISKS = TRIALS.filter(({ format }) => format !== undefined);
/** The volume has the last one. */
const LUNS = ON_DISKS.length + 1;
/** The monitors of so many groups would leave nothing of an emulated CPU. */
const PATIENT = {
  'start-timeout': '10min',
  'stop-timeout': '60s',
  'monitor-interval': '5min',
  'monitor-timeout': '5min',
};
const TIMEOUTS = '--detection 10s --lease 60s';
const WAIT = { limitMs: LIMIT_MS, intervalMs: 4_000 };
/** Few enough that an emulated CPU reaches the limit soon. */
const TASKS_OF_MACHINE = 1_000;
const STRICT_UNIT = `printf '[Service]\\nCapabilityBoundingSet=~CAP_SYS_MODULE CAP_MAC_ADMIN\\n' |
  install -D -m 644 /dev/stdin /etc/systemd/system/holdfast.service.d/strict.conf`;

type Story = ScenarioContext & { readonly trials: readonly Trial[] };

export const everyType: Scenario = {
  name: 'every-type',
  about: "each type of resource under the unit, on Debian's kernel after a boot; a fork bomb",
  lab: {
    nodes: 2,
    luns: LUNS,
    memoryMb: 3000,
    systemd: true,
    qemu: true,
    packages: PACKAGES,
    localDisks: 1,
    localDiskMb: 64,
  },
  parts: TRIALS.map(({ name }) => name),
  sabotages: ['strict-unit'],
  async run(context) {
    const { lab, only, report } = context;
    const trials = TRIALS.filter(({ name }) => only?.includes(name) ?? true);
    const story = { ...context, trials };
    const installer = new Installer(lab, report);
    try {
      await report.time('install', () => install(story, installer));
      const identities = await identitiesOfLuns(lab.guest(2));
      await report.time('prepare', () => Promise.all([prepareNode1(story), format(story)]));
      await report.time('cluster', () => formCluster(story, installer));
      const starts = lab.nodes.map((node) => startEach(story, node, identities));
      const served = (await report.time('start', () => Promise.all(starts))).flat();
      if (served.includes('lvm')) await checkLogicalVolumes(story);
      if (served.includes('container')) await checkContainer(story);
      if (served.includes('application')) await report.time('bomb', () => checkForkBomb(story));
    } finally {
      await installer.keepLogs();
    }
    return report.done();
  },
};

const has = ({ trials }: Story, name: string) => trials.some((trial) => trial.name === name);
const script = (node: Machine, text: string) => node.ok(`set -e; ${text}`, LIMIT_MS);

/** For a step that only one group needs. The others go on if it fails. */
async function attempt({ report }: Story, node: Machine, text: string): Promise<void> {
  const { status, output } = await node.exec(`set -e; ${text}`, LIMIT_MS);
  if (status !== 0) report.check(`${node.name}# ${text}`, false, output);
}

async function install(story: Story, installer: Installer): Promise<void> {
  const deb = await installer.build(packageVersion());
  const installOn = (node: Machine) =>
    script(
      node,
      `${story.sabotage === undefined ? '' : STRICT_UNIT}
       dpkg --force-unsafe-io --install ${hand(node, deb)}
       echo InitiatorName=iqn.2026-01.lab:${node.name} > /etc/iscsi/initiatorname.iscsi
       systemctl restart iscsid
       iscsiadm -m discovery -t sendtargets -p 10.99.0.10 --login
       until [ $(ls /dev/disk/by-path | grep -c 'iscsi.*lun-[0-9]*$') = ${LUNS} ]; do sleep 2; done
       (umask 077; echo only-for-the-laboratory > ${KEY_FILE})`,
    );
  await Promise.all(story.lab.nodes.map(installOn));
}

const pathOfLun = (lun: number) => `$(readlink -f /dev/disk/by-path/*iscsi*lun-${lun})`;

async function identitiesOfLuns(node: Machine): Promise<readonly string[]> {
  const files = Array.from(
    { length: LUNS },
    (_, lun) => `/dev/disk/by-path/*iscsi*lun-${lun}`,
  ).join(' ');
  const read = `for disk in $(readlink -f ${files}); do cat /sys/block/\${disk#/dev/}/device/wwid; done`;
  return (await script(node, read)).trim().split('\n');
}

/** What an operator does once. `podman load` starts no container, so it loads no AppArmor profile. */
async function prepareNode1({ lab }: Story): Promise<void> {
  const node = lab.guest(1);
  const image = busyboxImage(join(lab.directory, 'image'), 'trap exit TERM; sleep 100000 & wait');
  const segment = `import { Segment } from '/mnt/src/demo/cluster/segment.ts';
    const endpoints = [{ address: 'web', host: '127.0.0.1', port: 8000 }];
    await new Segment({ socketPath: '${SEGMENT}', endpoints, log() {} }).start();`;
  writeFileSync(join(node.share, 'segment.mjs'), segment);
  await script(
    node,
    `mount-from-host ro ${repositoryRoot} /mnt
     /usr/libexec/holdfast/node /lab/segment.mjs >/lab/segment.log 2>&1 &
     printf '[Service]\\nExecStart=sleep infinity\\n' > /etc/systemd/system/${UNIT}
     systemctl mask --now nfs-server nfs-mountd nfsdcld rpc-statd
     truncate -s 1M /root/minix.img; mkfs.minix /root/minix.img; mkdir /srv/ocf
     podman load -q -i ${hand(node, image)}`,
  );
}

async function format(story: Story): Promise<void> {
  const node = story.lab.guest(2);
  for (const trial of ON_DISKS.filter(({ name }) => has(story, name)))
    await attempt(story, node, `disk=${pathOfLun(ON_DISKS.indexOf(trial))}; ${trial.format}`);
  if (!has(story, 'mysql')) return;
  const home = provideBuild('mysql-8');
  await attempt(story, node, `mkdir -p ${home}; mount-from-host ro ${home} ${home}`);
}

async function formCluster({ lab }: Story, installer: Installer): Promise<void> {
  const options = (id: number) => `--start --address lan-a=10.99.1.1${id}:7400`;
  const init = `holdfast init --cluster shop --node node2 --invite node1 ${TIMEOUTS} ${options(2)}`;
  const [token] = /\bhf\d+\.[\w-]+/.exec(await script(lab.guest(2), init)) ?? [];
  await script(lab.guest(1), `echo ${token} | holdfast join ${options(1)}`);
  await installer.voting(TWO_NODES);
}

/** One group after the other: an emulated CPU that checks many new groups at once misses the daemon's deadlines. */
async function startEach(
  story: Story,
  node: Machine,
  identities: readonly string[],
): Promise<readonly string[]> {
  const served: string[] = [];
  for (const trial of story.trials.filter(({ on }) => on === node.name)) {
    const hasVolume = trial.name === 'volume';
    const identity = identities.at(hasVolume ? -1 : ON_DISKS.indexOf(trial)) ?? '';
    if (hasVolume) {
      const options = `--type gfs2 --journals 1 --volume ${VOLUME}`;
      await attempt(story, story.lab.guest(2), `holdfast disk format ${identity} ${options}`);
    }
    const file = {
      groups: [definitionOf(trial, identity)],
      ...(hasVolume && { volumes: [volumeOn(identity)] }),
    };
    writeFileSync(join(node.share, 'group.yaml'), stringify(file));
    await attempt(story, node, 'holdfast apply --no-wait -f /lab/group.yaml');
    if (trial.resources.some(hasLegs))
      await attempt(story, node, `holdfast mirror create ${trial.name}`);
    if (await checkStart(story, node, trial)) served.push(trial.name);
    // Its retries would take the CPU from the next groups.
    else await node.exec(`holdfast stop --no-wait ${trial.name}`, LIMIT_MS);
  }
  return served;
}

const definitionOf = (trial: Trial, identity: string) => ({
  name: trial.name,
  ...(trial.resources.some(hasLegs) ? { preferred: [trial.on] } : { only: [trial.on] }),
  resources: resourcesOf(trial, identity).map((resource) => ({ ...resource, ...PATIENT })),
});

const volumeOn = (identity: string) => ({
  name: VOLUME,
  disk: { identity },
  'cluster-filesystem': { type: 'gfs2', directory: '/srv/shared' },
  interconnect: 'lan-a',
  nodes: ['node1'],
  'start-timeout': '10min',
  'monitor-interval': '30s',
  'monitor-timeout': '5min',
});

/** A group that serves only after a failed start does not count. */
async function checkStart({ report }: Story, node: Machine, trial: Trial): Promise<boolean> {
  let group: GroupStatus | undefined;
  const isDecided = async (): Promise<boolean> => {
    const { status, output } = await node.exec(askSocket('/v1/status', 120), LIMIT_MS);
    if (status !== 0 || output === '') return false;
    const { groups }: ClusterStatus = JSON.parse(output).data;
    group = groups.find((candidate) => candidate.group === trial.name);
    return group?.phase === 'serving' || group?.failures[0] !== undefined;
  };
  await until(isDecided, { what: `${trial.name} serves or has failed`, ...WAIT }).catch((error) =>
    report.say(String(error)),
  );
  const { phase, owner, failures = [], why } = group ?? {};
  const isServed = phase === 'serving' && owner === trial.on && failures.length === 0;
  const types = resourcesOf(trial, '').map(({ type }) => type);
  const detail = failures[0] ? `${failures[0].code}: ${failures[0].detail}` : why;
  return report.check(
    `${trial.on} starts ${types.join(', ')}`,
    isServed,
    isServed ? undefined : detail,
  );
}

async function checkLogicalVolumes({ lab, report }: Story): Promise<void> {
  const table = await script(lab.guest(1), 'dmsetup table');
  for (const target of ['snapshot', 'thin', 'raid', 'cache'])
    report.check(`LVM has activated a ${target} volume`, table.includes(` ${target} `));
}

async function checkContainer({ lab, report }: Story): Promise<void> {
  const output = await script(
    lab.guest(1),
    `cd /sys/fs/cgroup/holdfast_container_*.slice; cat pids.max
     cat /proc/$(find . -name cgroup.procs -exec cat {} + | head -n 1)/attr/current`,
  );
  report.check('AppArmor confines the container', /containers-.*\(enforce\)/.test(output), output);
  report.check("the container's tasks are limited", /^\d/.test(output));
}

/** The limits are set at a start, so the application starts again on the smaller machine. */
async function checkForkBomb({ lab, report }: Story): Promise<void> {
  const node = lab.guest(1);
  const home = '/sys/fs/cgroup/holdfast/*/application@application';
  const processes = 'systemctl show --property MainPID,NRestarts holdfast; pgrep -f "[g]uardian"';
  const before = await script(node, processes);
  await script(node, `sysctl kernel.threads-max=${TASKS_OF_MACHINE}`);
  await script(lab.guest(2), 'holdfast restart application application');
  await script(
    node,
    `touch ${BOMB_FUSE}; until grep -q 'max [1-9]' ${home}/pids.events; do sleep 2; done`,
  );
  const tasks = Number(await script(node, `cat ${home}/pids.current`));
  report.check('a fork bomb gets half of the tasks', tasks === TASKS_OF_MACHINE / 2, `${tasks}`);
  // The guardian is in the daemon's cgroup, so the same limits apply to it.
  await script(lab.guest(2), 'holdfast stop application');
  const left = await script(node, `cat ${home}/cgroup.procs 2>/dev/null || true`);
  report.check('the daemon stops the bomb', left === '');
  report.check('daemon and guardian live on', (await script(node, processes)) === before, before);
}
