/**
 * What this machine does to disks by itself at boot: fstab, crypttab, enabled units and the administrator's udev rules.
 * It does not follow a script that one of them runs, and it does not look into the initramfs.
 *
 * Reference: fstab(5), crypttab(5), systemd.mount(5), udev(7).
 */
import { readdir, readFile } from '../files.ts';
import { unescaped } from '../mounts.ts';

export type BootEntry = {
  /** Such as `/etc/fstab:7`. Never the line itself, which may hold a password. */
  readonly place: string;
  /** The devices and directories that it may name. */
  readonly words: readonly string[];
  readonly remedy: string;
};

/** Programs that write to a disk or hold it. A rule that only tunes a disk is harmless. */
const TOUCHES =
  /(?<!\w|--)(mount|(e2)?fsck|xfs_repair|swapon|cryptsetup|(vg|lv)change|kpartx|mdadm|losetup)[\s".]/;

export async function bootEntries(etc = '/etc'): Promise<readonly BootEntry[]> {
  return [
    ...(await tableEntries(`${etc}/fstab`)),
    ...(await tableEntries(`${etc}/crypttab`)),
    ...(await unitEntries(`${etc}/systemd/system`)),
    ...(await ruleEntries(`${etc}/udev/rules.d`)),
  ];
}

/** Both tables name their devices in the first two fields, and have their options in the fourth. */
async function tableEntries(file: string): Promise<readonly BootEntry[]> {
  return (await linesOf(file)).flatMap(({ place, line }) => {
    const [first = '', second = '', , options = ''] = line
      .replaceAll('"', '')
      .split(/\s+/)
      .map(unescaped);
    const isPulledIn = /x-systemd\.(automount|wanted-by|required-by)/.test(options);
    if (options.split(',').includes('noauto') && !isPulledIn) return [];
    return [{ place, words: [first, second], remedy: 'remove this line' }];
  });
}

async function unitEntries(directory: string): Promise<readonly BootEntry[]> {
  const entries: BootEntry[] = [];
  for (const folder of await namesLike(/\.(wants|requires)$/, directory)) {
    for (const unit of await namesLike(
      /\.(service|mount|automount|swap)$/,
      `${directory}/${folder}`,
    )) {
      const words = (await linesOf(`${directory}/${folder}/${unit}`)).flatMap(({ line }) => {
        const [, key = '', value = ''] = /^(What|Where|ExecStart\w*)\s*=(.*)/.exec(line) ?? [];
        return key.startsWith('Wh') || TOUCHES.test(value) ? wordsIn(value) : [];
      });
      const remedy = `run \`systemctl disable '${unit}'\``;
      if (words.length > 0) entries.push({ place: `the enabled unit ${unit}`, words, remedy });
    }
  }
  return entries;
}

async function ruleEntries(directory: string): Promise<readonly BootEntry[]> {
  const entries: BootEntry[] = [];
  for (const name of await namesLike(/\.rules$/, directory)) {
    for (const { place, line } of await linesOf(`${directory}/${name}`)) {
      // A rule that excludes a disk does not touch it.
      const words = wordsIn(line.replace(/!="[^"]*"/g, '').replace('KERNEL=="', ' /dev/'));
      if (TOUCHES.test(line)) entries.push({ place, words, remedy: 'remove this udev rule' });
    }
  }
  return entries;
}

const wordsIn = (text: string) => text.split(/[\s"',;]+/).filter((word) => word !== '');

async function namesLike(pattern: RegExp, directory: string): Promise<readonly string[]> {
  return (await readdir(directory).catch(() => [])).filter((name) => pattern.test(name));
}

/** Leaves comments out, and joins continued lines. A missing file has no lines. */
async function linesOf(file: string) {
  const text = await readFile(file, 'utf8').catch(() => '');
  return [...text.matchAll(/^[ \t]*[^#;\s](?:\\\n|.)*/gm)].map(({ 0: line, index }) => ({
    place: `${file}:${text.slice(0, index).split('\n').length}`,
    line: line.replaceAll('\\\n', ' ').trim(),
  }));
}
