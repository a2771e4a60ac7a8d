/** The programs that tests start, beyond Debian's essential packages. */
import type { Needs } from './packages.ts';
import { isSystem, runsOn, SYSTEMS } from './systems.ts';

const SYSTEM = Object.keys(SYSTEMS).filter(isSystem).find(runsOn) ?? 'debian-12';
const POSTGRESQL_VERSION = SYSTEMS[SYSTEM].postgresql;
export const POSTGRESQL_BIN = `/usr/lib/postgresql/${POSTGRESQL_VERSION}/bin`;

export const COMPILER: Needs = { gcc: 'gcc', '/usr/include/stdio.h': 'libc6-dev' };

/** Many tests start these, so the runner provides them for each tier in the sandbox. */
export const BASICS: Needs = {
  ip: 'iproute2',
  nft: 'nftables',
  arping: 'iputils-arping',
  ps: 'procps',
  modprobe: 'kmod',
  dmsetup: 'dmsetup',
  fuser: 'psmisc',
  fincore: 'util-linux-extra',
  'mkfs.ext4': 'e2fsprogs',
  'mkfs.xfs': 'xfsprogs',
  'mkfs.btrfs': 'btrfs-progs',
  openssl: 'openssl',
  git: 'git',
  ...COMPILER,
};

export const ANSIBLE: Needs = { 'ansible-playbook': 'ansible-core' };
export const BROWSER: Needs = { '/usr/bin/chromium': 'chromium' };
export const CURL: Needs = { curl: 'curl' };
export const FIREWALLS: Needs = {
  firewalld: 'firewalld',
  'dbus-daemon': 'dbus-daemon',
  ufw: 'ufw',
  ping: 'iputils-ping',
};
/** The web application of the manual's example. */
export const FLASK: Needs = {
  gunicorn: 'gunicorn',
  '/usr/lib/python3/dist-packages/flask': 'python3-flask',
  '/usr/lib/python3/dist-packages/psycopg': 'python3-psycopg',
};
export const GFS2: Needs = { 'mkfs.gfs2': 'gfs2-utils' };
export const IPTABLES: Needs = { iptables: 'iptables' };
export const JQ: Needs = { jq: 'jq' };
export const LOGIND: Needs = { '/usr/share/pam-configs/systemd': 'libpam-systemd' };
export const MAIL_SERVER: Needs = { '/usr/sbin/smtpd': 'opensmtpd' };
export const MARIADB: Needs = { 'mariadbd-safe': 'mariadb-server', openssl: 'openssl' };
export const NGINX: Needs = { nginx: 'nginx' };
export const OCF_AGENTS: Needs = { '/usr/lib/ocf/resource.d/heartbeat/Dummy': 'resource-agents' };
export const PGBACKREST: Needs = { pgbackrest: 'pgbackrest' };
export const PGBOUNCER: Needs = { pgbouncer: 'pgbouncer' };
export const POSTGRESQL: Needs = {
  [`${POSTGRESQL_BIN}/postgres`]: `postgresql-${POSTGRESQL_VERSION}`,
};
export const REDIS: Needs = { 'redis-server': 'redis-server' };
export const SAMBA: Needs = { smbd: 'samba', smbclient: 'smbclient' };
/** The policy's package compiles this file when it is installed. */
export const FILE_CONTEXTS = '/etc/selinux/default/contexts/files/file_contexts';
export const SELINUX: Needs = {
  matchpathcon: 'selinux-utils',
  [FILE_CONTEXTS]: 'selinux-policy-default',
};
export const SHELLS: Needs = { zsh: 'zsh', fish: 'fish' };
export const STRACE: Needs = { strace: 'strace' };
export const UUTILS_DIRECTORY = '/usr/lib/cargo/bin/coreutils';
export const UUTILS: Needs = { [UUTILS_DIRECTORY]: 'rust-coreutils' };
export const SYSTEMD: Needs = { 'systemd-analyze': 'systemd', 'dbus-daemon': 'dbus-daemon' };

/** The image of the tests holds only this program, so it must be the static one. */
const BUSYBOX: Needs = { '/var/lib/dpkg/info/busybox-static.list': 'busybox-static' };
export const ENGINES = {
  docker: { ...BUSYBOX, dockerd: 'docker.io' },
  containerd: { ...BUSYBOX, ctr: 'containerd', runc: 'runc' },
  podman: { ...BUSYBOX, podman: 'podman', runc: 'runc' },
} as const satisfies Readonly<Record<string, Needs>>;

/** What the tier `core` starts, apart from the laboratory's own programs. */
export const CORE_TIER: Needs = { ...BASICS, ...POSTGRESQL, ...STRACE };

/**
 * The files of the tier `programs` run side by side, so the runner provides all of this before the first one.
 * Otherwise a file could start a program that is only half installed.
 */
export const PROGRAMS_TIER: Needs = {
  ...BASICS,
  ...ANSIBLE,
  ...BROWSER,
  ...CURL,
  ...ENGINES.docker,
  ...GFS2,
  ...IPTABLES,
  ...JQ,
  ...MAIL_SERVER,
  ...MARIADB,
  ...NGINX,
  ...OCF_AGENTS,
  ...POSTGRESQL,
  ...REDIS,
  ...SAMBA,
  ...SELINUX,
  ...SHELLS,
  ...STRACE,
  ...SYSTEMD,
  ...UUTILS,
};
