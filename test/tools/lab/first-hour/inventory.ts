/** Lists what a machine holds, to find what Holdfast has left behind. */
import type { Machine } from '../lab.ts';

const LISTS = {
  file: 'find / /run -xdev',
  process: 'ps -eo args | grep -E "[h]oldfast|[/]srv/"',
  mount: 'findmnt -rno TARGET',
  address: "ip -o -4 address | awk '{print $2, $4}'",
  route: 'ip -4 route',
  device: 'ls /sys/class/net',
  filter: 'nft list tables',
  cgroup: 'find /sys/fs/cgroup -type d -path "*holdfast*"',
  unit: 'systemctl list-units --all --plain --no-legend "*holdfast*"',
  account: 'cut -d: -f1 /etc/passwd /etc/group',
};

/** The installer, Debian and its own PostgreSQL write here. */
const OF_OTHERS = [
  /^file \/root\/\w+\.yaml$/,
  /^file \/run\/(systemd\/(?!system\/)|udev|blkid|mount|lock\/iscsi)/,
  /^file (\/var)?\/tmp\/systemd-private-\w+-systemd-/,
  /^file \/var\/(log\/journal|lib\/postgresql|cache\/apt)\//,
];

export async function inventory(node: Machine): Promise<readonly string[]> {
  const lists = Object.entries(LISTS).map(([kind, list]) => `${list} | sed 's/^/${kind} /'`);
  return (await node.ok(lists.join('\n'))).trim().split('\n');
}

/** All that bears Holdfast's name, and all that is new. The package file itself belongs to the installer. */
export function leftBehind(before: readonly string[], after: readonly string[]): readonly string[] {
  const known = new Set(before);
  return after.filter((item) =>
    item.includes('holdfast')
      ? !/^file \/root\/.*\.deb$/.test(item)
      : !known.has(item) && !OF_OTHERS.some((place) => place.test(item)),
  );
}
