/**
 * Finds what would touch a group's disks when this node boots. Such a node would hold a disk that another node serves,
 * or hang in its boot. Preflight and `holdfast doctor` ask here.
 *
 * A finding makes the node ineligible, so only a certain one counts. A disk or program that does not answer gives none.
 * Reference: lvmautoactivation(7).
 */

import { basename } from 'node:path';
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import type { Millis } from '../../../lib/ids.ts';
import { abortable } from '../../../linux/deadline.ts';
import { multipathAbove, partitions } from '../../../linux/disk/block-device.ts';
import { findAllByIdentity } from '../../../linux/disk/known-disks.ts';
import { hasStem, mapName } from '../../../linux/disk/map-names.ts';
import { parseSuperblock, readBlock, withDashes } from '../../../linux/disk/superblock.ts';
import { realpath } from '../../../linux/files.ts';
import type { BootEntry } from '../../../linux/host/boot-entries.ts';
import { isWithin } from '../../../linux/mounts.ts';
import { run } from '../../../linux/process/run.ts';
import { SingleFlight } from '../../../linux/single-flight.ts';
import { mountPointOf } from '../below.ts';

export type BootUser = { readonly text: string; readonly remedy: string };

type Resources = readonly ResourceDefinition[];

const LIMIT_MS: Millis = 5_000;
/** A dead disk blocks one thread, not one for each search. */
const reads = new SingleFlight<Buffer | null>();

export async function bootUsersOf(
  resources: Resources,
  entries: readonly BootEntry[],
): Promise<readonly BootUser[]> {
  const volumeGroups = valuesOf(resources, 'vgname', 'volume-group');
  const isShared = await recogniser(resources, volumeGroups);
  const users: BootUser[] = [];
  for (const { place, words, remedy } of entries) {
    const activates = words.some((word) => /(vg|lv)change$/.test(word));
    for (const word of words) {
      const isActivated = activates && volumeGroups.includes(word.split('/')[0] ?? '');
      if (!isActivated && !(await isShared(word))) continue;
      users.push({ text: `${place} uses ${word} at boot`, remedy });
      break;
    }
  }
  for (const name of volumeGroups) {
    if (!(await isAutoactivated(name))) continue;
    const remedy =
      `run \`vgchange --setautoactivation n ${name}\` on the owner, ` +
      `or leave ${name} out of auto_activation_volume_list in lvm.conf`;
    users.push({ text: `LVM activates the volume group ${name} at boot`, remedy });
  }
  return users;
}

/** Returns a test for whether a word names a device or a directory of the group. */
async function recogniser(resources: Resources, volumeGroups: readonly string[]) {
  const identities = valuesOf(resources, 'identity', 'disk');
  // An identity is part of udev's serial numbers and links, without its prefix.
  const serials = [
    ...identities.map((identity) => identity.replace(/^\w+\./, '')),
    ...valuesOf(resources, 'uuid'),
  ];
  const directories = [
    ...resources.flatMap((resource) => mountPointOf(resource) ?? []),
    ...volumeGroups.map((name) => `/dev/${name}`),
  ];
  const devices: string[] = [];
  for (const identity of identities) {
    for (const [at, path] of (await findAllByIdentity(identity)).entries()) {
      const name = basename(path);
      const top = (await multipathAbove({ name })) ?? path;
      devices.push(path, top, ...partitions(name).map((partition) => `/dev/${partition}`));
      if (at === 0) serials.push(await uuidOn(top));
    }
  }
  return async (word: string): Promise<boolean> => {
    if (
      serials.some(
        (serial) => serial.length >= 8 && word.toLowerCase().includes(serial.toLowerCase()),
      )
    )
      return true;
    const path = word.replace(
      /^((?:PART)?(?:UUID|LABEL))=/,
      (_, tag: string) => `/dev/disk/by-${tag.toLowerCase()}/`,
    );
    if (directories.some((directory) => isWithin(path, directory))) return true;
    if (volumeGroups.some((name) => hasStem(path, `/dev/mapper/${mapName(name)}`))) return true;
    return path.startsWith('/dev/') && devices.includes(await realpath(path).catch(() => ''));
  };
}

/** udev has no link for a file system or LUKS header that another node made after this node's login. */
async function uuidOn(device: string): Promise<string> {
  const read = reads.ask(device, () => readBlock(device, 0).catch(() => null));
  const block = await abortable(read, AbortSignal.timeout(LIMIT_MS)).catch(() => null);
  if (block === null) return '';
  if (block.toString('latin1', 0, 4) === 'LUKS') return block.toString('latin1', 168, 204);
  return withDashes(parseSuperblock(block).uuid);
}

/** Asks without `--devices`, so that the machine's filter, devices file and system id apply as at boot. */
async function isAutoactivated(name: string): Promise<boolean> {
  const report = ['--readonly', '--noheadings', '--binary', '--options'];
  if ((await lvm('vgs', ...report, 'vg_autoactivation', name)) !== '1') return false;
  const list = await lvm('lvmconfig', '--typeconfig', 'current');
  const allowed = /^\s*auto_activation_volume_list=(.*)/m.exec(list)?.[1];
  if (allowed === undefined) return list !== '';
  return allowed.includes(`"${name}"`) || allowed.includes(`"${name}/`);
}

function lvm(...argv: readonly string[]): Promise<string> {
  return run(['lvm', ...argv], { timeoutMs: LIMIT_MS }).then(
    ({ stdout }) => stdout.trim(),
    () => '',
  );
}

function valuesOf(resources: Resources, key: string, type?: string): readonly string[] {
  const wanted = resources.filter((resource) => type === undefined || resource.type === type);
  return wanted.flatMap(({ parameters }) => parameters[key] ?? []).map(String);
}
