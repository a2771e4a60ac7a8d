/** The parameters of a `disk`. `docs/reference/resource-types.md` explains them. */
import { z } from 'zod';
import { usualIdentity } from '../../../lib/identity-spelling.ts';
import { type Form, type Manifest, seconds } from '../../manifest.ts';
import { parsed, words } from '../../values.ts';

const IDENTITY = 'the identity (naa.6001405…) that `holdfast disk list` prints';

const IDENTITY_RULE = `${IDENTITY}, or the same WWID as udev or multipath writes it, never a device name`;

/** `t10.…` has spaces. A device name is refused, because it can change at each boot. */
function identityText(value: unknown): string | null {
  const text = typeof value === 'string' ? value.trim() : '';
  return /^[\x20-\x7e]{1,255}$/.test(text) && !text.startsWith('/') ? text : null;
}

/** YAML takes some identities for numbers. */
const writtenIdentity = parsed(
  (value) =>
    (typeof value === 'object' ? null : usualIdentity(String(value))) ?? identityText(value),
  IDENTITY_RULE,
  { type: ['string', 'number'] },
);

/** SPC-4 numbers. Types 7 and 8 are left out: they make every registrant a holder. */
const RESERVATION_TYPES: Readonly<Record<string, 1 | 3 | 5 | 6>> = {
  '1': 1,
  'write-exclusive': 1,
  '3': 3,
  'exclusive-access': 3,
  '5': 5,
  'write-exclusive-registrants-only': 5,
  '6': 6,
  'exclusive-access-registrants-only': 6,
};

const reservationType = parsed(
  (value) => RESERVATION_TYPES[String(value)] ?? null,
  'write-exclusive (1) or exclusive-access (3) for one path, ' +
    'write-exclusive-registrants-only (5) or exclusive-access-registrants-only (6) for several',
  { type: ['string', 'number'] },
);

const EMULATED = /^emulated:[^#\s]+#[A-Za-z0-9._-]{1,64}$/;

/** One path or several to the same disk; an emulated disk is one device `emulated:SOCKET#LUN`. */
const devices = z.union(
  [z.string().transform((text) => [text]), words],
  'expected a path, or a list of paths',
);

/** The records of a disk go by the identity as the log spells it, which may be from an earlier release. */
export const committedDiskSchema = z
  .strictObject({
    identity: parsed(identityText, IDENTITY_RULE).optional(),
    device: devices.optional(),
    adapter: z.enum(['scsi', 'multipath', 'nvme', 'emulated']).optional(),
    'reservation-type': reservationType.optional(),
    'volatile-reservations': z.boolean().optional(),
    'accept-late-writes': z.boolean().optional(),
  })
  .superRefine(({ identity: found, adapter, device = [], ...given }, context) => {
    const refuse = (key: string, message: string): void =>
      context.addIssue({ code: 'custom', path: [key], message });
    const type = given['reservation-type'];
    if (adapter === 'multipath' && (type === 1 || type === 3)) {
      refuse('adapter', 'a multipath map needs type 5 or 6; remove `reservation-type`');
    }
    const emulated = adapter === 'emulated' || device.some((path) => path.startsWith('emulated:'));
    if (emulated) {
      const [only = ''] = device;
      if (adapter !== undefined && adapter !== 'emulated') {
        refuse('adapter', 'expected `emulated`, since the device is an emulated one');
      }
      if (device.length !== 1 || !EMULATED.test(only)) {
        refuse('device', 'expected one device emulated:SOCKET#LUN, or emulated:HOST:PORT#LUN');
      }
      return;
    }
    if (found === undefined) refuse('identity', `missing: ${IDENTITY}`);
    if (!device.every((path) => path.startsWith('/dev/'))) {
      refuse('device', 'expected a path below /dev, or several');
    }
    for (const why of device.flatMap((path) => whyNoWholeDisk(path) ?? [])) refuse('device', why);
  });

export const diskSchema = committedDiskSchema
  .safeExtend({ identity: writtenIdentity.optional() })
  .superRefine(({ identity, device }, context) => {
    // An emulated disk may have any name.
    if (identity === undefined || device?.some((path) => EMULATED.test(path))) return;
    if (usualIdentity(identity) === null)
      context.addIssue({
        code: 'custom',
        path: ['identity'],
        message: `expected ${IDENTITY_RULE}`,
      });
  });

/** All members of a volume register, so the type of its reservation is fixed. */
export const volumeDiskSchema = z
  .strictObject(diskSchema.shape)
  .omit({ 'reservation-type': true, 'accept-late-writes': true })
  .extend({ adapter: z.enum(['scsi', 'multipath']).optional() })
  .superRefine((given, context) => {
    const { error } = diskSchema.safeParse(given);
    for (const { path, message } of error?.issues ?? [])
      context.addIssue({ code: 'custom', path, message });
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

/** The other members may wait for a member that has lost this disk, so its check runs often. */
export const VOLUME_DISK: Form = {
  schema: volumeDiskSchema,
  perNode: ['device'],
  timeouts: seconds({ start: 30, stop: 60, interval: 0.5, monitor: 4 }),
};

export const manifest: Manifest = {
  summary: 'A shared disk, fenced by a persistent reservation.',
  class: 'disk',
  claims: [
    { parameter: 'identity', kind: 'disk' },
    { parameter: 'device', kind: 'disk' },
  ],
  schema: diskSchema,
  perNode: ['device'],
  timeouts: seconds({ start: 15, stop: 5, interval: 2, monitor: 4 }),
  descriptions: {
    identity: 'Identifies the shared disk on every node, as `holdfast disk list` prints it.',
    device: '`/dev/…`, a list of paths, or `emulated:SOCKET#LUN`. Default: found by `identity`.',
    adapter: 'How Holdfast sends reservation commands. Default: by the kind of disk.',
    'reservation-type':
      '5 (default) uses all paths, 1 only the first. 3 and 6 also keep other nodes from reading. ' +
      'NVMe takes 1 (its default) or 3.',
    'volatile-reservations': 'Accepts storage that forgets reservations when it loses power.',
    'accept-late-writes': 'Accepts storage that cannot abort the writes of the old owner.',
  },
  createAgent: async (tools) => {
    const { createDiskAgent } = await import('./agent.ts');
    const { withBootPreflight } = await import('./boot-preflight.ts');
    return withBootPreflight(createDiskAgent(tools), tools);
  },
};
