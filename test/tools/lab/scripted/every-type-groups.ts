/**
 * The groups of the scenario `every-type`. They are small and independent, so that one failing type hides few others.
 * The house rule `every-type.test.ts` fails if a type of resource is missing here.
 */
import { IMAGE } from '../../../resources/support/busybox-image.ts';
import { homeOf } from '../../sandbox/builds.ts';

export type Resource = { readonly type: string } & Readonly<Record<string, unknown>>;

export type Trial = {
  readonly name: string;
  /** node1 has done nothing since its boot. node2 formats the disks, and takes the databases off the CPU of node1. */
  readonly on: 'node1' | 'node2';
  /** Shell commands for node2 that fill the group's shared disk, which is `$disk`. Missing: it has none. */
  readonly format?: string;
  /** They follow the disk. */
  readonly resources: readonly Resource[];
};

export const KEY_FILE = '/root/luks.key';
export const SEGMENT = '/run/segment.sock';
export const VOLUME = 'shared';
/** The application begins to fork without end when this file appears. */
export const BOMB_FUSE = '/run/light-the-bomb';
export const UNIT = 'sleeper.service';

const BOMB = `sleep 1 until -e "${BOMB_FUSE}"; defined fork or sleep 20 while 1`;
const EXT4 = 'mkfs.ext4 -qF -J size=4 $disk';

const STACK = `echo 'start=2048' | sfdisk --quiet --label gpt --no-reread --no-tell-kernel $disk
  dmsetup create part --table "0 900000 linear $disk 2048"
  cryptsetup luksFormat -q --pbkdf pbkdf2 --pbkdf-force-iterations 1000 /dev/mapper/part ${KEY_FILE}
  cryptsetup open --key-file ${KEY_FILE} /dev/mapper/part clear
  mkfs.xfs -qK /dev/mapper/clear
  cryptsetup close clear; dmsetup remove --retry part`;

/** One volume for each module that LVM loads with its own call of modprobe. */
const VOLUMES = `vgcreate --setautoactivation n shop $disk
  lvcreate -y -L 32m -n data shop
  mkfs.ext4 -qF /dev/shop/data
  lvcreate -y -L 8m -n backup --snapshot shop/data
  lvcreate -y -L 8m -V 8m -n thin --thin shop/pool
  lvcreate -y -L 8m -n raid --type raid1 --nosync --alloc anywhere shop
  lvcreate -y -L 8m -n cached shop
  lvcreate -y -L 8m -n fast --cache shop/cached
  vgchange --activate n shop`;

const mounted = (name: string): Resource => ({ type: 'filesystem', directory: `/srv/${name}` });
const address = (host: number): Resource => ({
  type: 'floating-ip',
  address: `10.99.3.${host}/24`,
});

function service(type: string, on: Trial['on'], host: number, more = {}): Trial {
  const server = { type, directory: `/srv/${type}/data`, ...more };
  return { name: type, on, format: EXT4, resources: [mounted(type), address(host), server] };
}

const alone = (resource: Resource, name = resource.type): Trial => ({
  name,
  on: 'node1',
  resources: [resource],
});

export const TRIALS: readonly Trial[] = [
  // This agent runs modprobe for a file system that the kernel does not list yet.
  // It comes first, because its probe meets the daemon's deadline only on an idle emulated CPU.
  alone({
    type: 'ocf',
    agent: 'heartbeat:Filesystem',
    parameters: {
      device: '/root/minix.img',
      directory: '/srv/ocf',
      fstype: 'minix',
      options: 'loop',
      run_fsck: 'no',
    },
  }),
  {
    name: 'stack',
    on: 'node1',
    format: STACK,
    resources: [
      { type: 'partition', number: 1 },
      { type: 'luks', 'key-file': KEY_FILE },
      { ...mounted('stack'), fstype: 'xfs' },
      { type: 'bind', subdirectory: 'www', directory: '/srv/bound' },
    ],
  },
  {
    name: 'lvm',
    on: 'node1',
    format: VOLUMES,
    resources: [
      { type: 'volume-group', vgname: 'shop' },
      { ...mounted('lvm'), volume: 'data' },
    ],
  },
  {
    name: 'network',
    on: 'node1',
    resources: [
      { name: 'mac', type: 'virtual-mac', parent: 'eth3' },
      { ...address(100), on: 'mac' },
      { type: 'route', destination: '198.51.100.0/24', device: 'eth3', table: 100 },
      { type: 'routing-rule', from: '10.99.3.100', table: 100 },
    ],
  },
  {
    name: 'nfs',
    on: 'node1',
    format: EXT4,
    resources: [
      mounted('nfs'),
      { type: 'nfs-server', directory: '/srv/nfs/server', address: '10.99.3.101' },
      {
        type: 'nfs-export',
        directory: '/srv/nfs/files',
        clients: ['10.99.3.12'],
        options: ['rw', 'sync', 'no_subtree_check', 'fsid=0'],
      },
      address(101),
    ],
  },
  service('postgresql', 'node2', 102),
  service('mariadb', 'node1', 103),
  service('mysql', 'node2', 104, { program: `${homeOf('mysql-8')}/bin/mysqld` }),
  service('redis', 'node1', 105),
  service('nginx', 'node1', 106),
  service('samba', 'node1', 107),
  {
    name: 'opensmtpd',
    on: 'node1',
    format: EXT4,
    resources: [
      { type: 'filesystem', directory: '/var/spool/smtpd' },
      address(108),
      { type: 'opensmtpd' },
    ],
  },
  alone({ type: 'volume', volume: VOLUME }),
  alone({ type: 'container', image: IMAGE, options: ['--read-only'] }),
  alone({ type: 'application', command: ['perl', '-e', BOMB] }),
  alone({ type: 'steps', start: ['touch', '/run/steps-done'], stop: ['rm', '/run/steps-done'] }),
  alone({ type: 'systemd', unit: UNIT }),
  alone({ type: 'emulated-address', segment: SEGMENT, address: 'web', target: '127.0.0.1:8001' }),
  // A first start has no previous owner, so it switches nothing off.
  alone({
    type: 'power-fence',
    devices: ['node1', 'node2'].map((node) => ({ node, program: '/bin/false' })),
  }),
  // `mirror create` gives node2 five seconds for an answer. Its emulated CPU has them only after its own groups serve.
  {
    name: 'mirror',
    on: 'node1',
    resources: [
      { type: 'mirror', legs: { node1: '/dev/vdb', node2: '/dev/vdb' } },
      mounted('mirror'),
    ],
  },
  {
    name: 'replicated',
    on: 'node2',
    resources: [
      { type: 'replicated', directory: '/srv/replicated', nodes: ['node1', 'node2'] },
      address(109),
      { type: 'postgresql', directory: '/srv/replicated/data', port: 5433 },
    ],
  },
];

export const resourcesOf = (trial: Trial, identity: string): readonly Resource[] =>
  trial.format === undefined ? trial.resources : [{ type: 'disk', identity }, ...trial.resources];
