/** Whether this node can give a server the memory that its settings ask for. Reference: proc_meminfo(5). */
import { textOf } from '../../linux/kernel-files.ts';

export type MemoryWish = {
  /** For the message. */
  readonly setting: string;
  readonly mib: number;
  readonly inHugePages?: boolean;
};

/** Empty if it can. The kernel refuses more than the machine has, unless it always overcommits. */
export function lackOfMemory({ setting, mib, inHugePages }: MemoryWish): readonly string[] {
  const meminfo = textOf('/proc/meminfo');
  const field = (name: string) =>
    Number(new RegExp(`^${name}: +(\\d+)`, 'm').exec(meminfo)?.[1] ?? 0);
  const hasLimit = inHugePages
    ? textOf('/proc/sys/vm/nr_overcommit_hugepages').trim() === '0'
    : textOf('/proc/sys/vm/overcommit_memory').trim() !== '1';
  const kib = inHugePages ? field('Hugetlb') : field('MemTotal') + field('SwapTotal');
  const totalMib = Math.floor(kib / 1024);
  if (meminfo === '' || !hasLimit || !(mib > totalMib)) return [];
  return [
    `${setting} needs ${Math.ceil(mib)} MiB${inHugePages ? ' of huge pages' : ''}, but this node has ${totalMib} MiB`,
  ];
}
