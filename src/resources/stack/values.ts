/**
 * The parameters of the resources that lie on a shared disk. `docs/storage.md` explains them to operators, and
 * `stack.ts` checks how they fit together.
 */
import { z } from 'zod';
import { absolutePath, name } from '../values.ts';
import { filesystemType, mountOptions } from './mount-options.ts';

const matching = (pattern: RegExp, expected: string) =>
  z.string(`expected ${expected}`).regex(pattern, `expected ${expected}`);

const lvmName = matching(/^[\w+][\w+.-]{0,62}$/, 'a name as `lvs` prints it, without /dev/');
const uuid = matching(
  /^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$/,
  'the UUID that `blkid` prints',
);
/** Only `holdfast disk prepare` reads it. */
const size = matching(/^[1-9]\d{0,8}[MGT]iB$/, 'a size such as 512MiB, 20GiB or 2TiB');
export const mountPoint = absolutePath.refine(
  (path) => /[^/.]/.test(path),
  'expected a directory of its own, not /',
);

/** The device of a resource: another resource, or a logical volume of a volume group. */
const place = { disk: name, volume: lvmName.optional(), size: size.optional() };

export const partitionSchema = z.strictObject({
  disk: name,
  number: z.int().min(1).max(128),
  uuid: matching(
    /^[0-9a-fA-F]{8}-[0-9a-fA-F-]{2,27}$/,
    'the PARTUUID that `blkid` prints',
  ).optional(),
  size: size.optional(),
});

export const volumeGroupSchema = z.strictObject({
  name: lvmName,
  disks: z.array(name, 'expected a list of resources, such as [disk-a, disk-b]').min(1),
});

const KEY_SOURCES = ['key-file', 'key-command', 'key-keyring'] as const;

export const luksSchema = z
  .strictObject({
    ...place,
    'key-file': absolutePath.optional(),
    'key-command': z.array(z.string(), 'expected a list of words').min(1).optional(),
    'key-keyring': matching(/^\w[\w:.@/-]{0,127}$/, 'the description of a key').optional(),
  })
  .refine(
    (given) => KEY_SOURCES.filter((key) => given[key] !== undefined).length === 1,
    'the key needs exactly one source; set one of `key-file`, `key-command` and `key-keyring`',
  );

export const filesystemSchema = z.strictObject({
  ...place,
  directory: mountPoint,
  type: filesystemType,
  uuid: uuid.optional(),
  options: mountOptions.optional(),
  'write-probe': z.boolean().optional(),
});

export const bindSchema = z.strictObject({
  filesystem: name,
  subdirectory: matching(
    /^(?!\/)(?!(.*\/)?\.\.(\/|$)).+$/,
    'a path inside the file system, such as www/uploads',
  ).optional(),
  directory: mountPoint,
});

const PARTITION =
  /^\/dev\/((s|v|xv)d[a-z]+\d+|nvme\d+n\d+p\d+|disk\/by-part.+|mapper\/mpath[a-z]+\d+|.+-part\d+)$/;
const LOGICAL_VOLUME = /^\/dev\/((?!mapper\/|block\/|mpath\/)[^/]+\/[^/]+|.+\/dm-uuid-LVM-.+)$/;
const ENCRYPTED = /^\/dev\/(mapper\/luks-|.+\/dm-uuid-CRYPT-)/;

/** Why the path cannot be the `device` of a disk. Null if its name does not tell. */
export function whyNoWholeDisk(path: string): string | null {
  const refusal = (what: string, type: string) =>
    `${path} names ${what}, and only a whole disk can be fenced; ` +
    `remove \`device\`, and add a resource of type ${type}`;
  if (PARTITION.test(path)) return refusal('a partition', 'partition');
  if (LOGICAL_VOLUME.test(path)) return refusal('a logical volume', 'volume-group');
  return ENCRYPTED.test(path) ? refusal('an encrypted device', 'luks') : null;
}
