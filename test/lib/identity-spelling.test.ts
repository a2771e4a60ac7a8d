import { expect, it } from 'vitest';
import type { GroupState } from '../../src/cluster/state.ts';
import { isSameWitness, usualWitness } from '../../src/cluster/witness-address.ts';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { usedDisksOf, withKeptIdentity } from '../../src/config/kept-identity.ts';
import { answersTo } from '../../src/lib/disk-identity.ts';
import { usualIdentity } from '../../src/lib/identity-spelling.ts';
import { diskParameters } from '../../src/resources/storage/disk/parameters.ts';
import { resource } from '../resources/support/definitions.ts';

const LONG = '600140500000000a5e00000000000004';
const SHORT = '3000000100000001';
const NGUID = '0025388b71b1c5de0025388b71b1c5de';
const UUID = 'uuid.6f1c2a9e-0b1d-4c3e-9f10-aabbccddeeff';
const NVME = 'nvme.1d0f-766f6c30-416d617a6f6e-00000001';

const asLinks = (...names: readonly string[]) =>
  names.flatMap((name) => [name, `/dev/disk/by-id/${name}`]);
const ofNaa = (digits: string) => [
  ...['', 'naa.', '0x', '3', 'mpath-3', '/dev/mapper/3'].map((prefix) => prefix + digits),
  ...asLinks(...['wwn-0x', 'scsi-3', 'dm-uuid-mpath-3', 'dm-name-3'].map((head) => head + digits)),
  digits.replace(/..(?!$)/g, '$&:'),
];
const disk = (identity: string) => resource('disk', { identity });
const read = (identity: string) =>
  checkGroupsFile(
    'f',
    `groups:\n  - name: shop\n    resources:\n      - type: disk\n        identity: ${identity}\n`,
    null,
  );

it.each([
  [`naa.${LONG}`, ofNaa(LONG)],
  [`naa.${SHORT}`, ofNaa(SHORT)],
  ['naa.5000000000000e01', ofNaa('5000000000000e01')],
  [`eui.${NGUID}`, asLinks(`nvme-eui.${NGUID}`, `scsi-2${NGUID}`, `dm-uuid-mpath-eui.${NGUID}`)],
  [UUID, [UUID, ...asLinks(`nvme-${UUID}`)]],
  [NVME, [NVME, ...asLinks(`nvme-${NVME}`)]],
])('each spelling of %s means that disk, in a file and in a command', (wwid, spellings) => {
  for (const written of spellings.flatMap((name) => [name, name.toUpperCase()])) {
    const [found] = read(written).wanted?.groups[0]?.resources ?? [];
    expect(found?.parameters, written).toEqual({ identity: wwid });
    expect(answersTo({ wwid, former: wwid }, written), written).toBe(true);
    expect(answersTo({ wwid: 'naa.1', former: 'naa.2' }, written), written).toBe(false);
  }
});

it.each(['t10.ATA     Disk  A1', 'iqn.2001-04.org.example:Shop,L,0x01', 'naa.60ab,L,0x0A'])(
  'the text of %s stays as it is',
  (identity) => expect(usualIdentity(identity)).toBe(identity),
);

it.each([
  'sdb',
  '/dev/sdb',
  '/dev/mapper/mpatha',
  'naa.nowhere',
  'scsi-1ATA_Disk_A1',
  `wwn-0x${LONG}-part1`,
  `3${LONG.slice(0, -1)}`,
  UUID.slice('uuid.'.length),
])('%s is refused', (identity) => {
  const { wanted, faults } = read(identity);
  expect(wanted).toBeNull();
  expect(JSON.stringify(faults)).toContain('holdfast disk list');
});

it('an identity in the log keeps its spelling, for the agent and in an edit', () => {
  const stored = disk(`naa.${LONG.toUpperCase()}`);
  expect(diskParameters(stored)).toMatchObject({ value: stored.parameters });
  expect(diskParameters(disk('Name of a LUN')).ok).toBe(true);
  expect(withKeptIdentity(disk(`naa.${LONG}`), [stored])).toEqual(stored);
  expect(withKeptIdentity(disk(`3${SHORT}`), [stored])).toEqual(disk(`naa.${SHORT}`));
});

it('a spelling is kept only if an owner has used it, so that an edit can correct a wrong one', () => {
  const stored = disk(`3${LONG}`);
  // A start that fails before the takeover leaves a record too.
  const recordOf = (identity: string, epoch: number) => ({
    parameters: { identity },
    epochs: [{ epoch }],
  });
  const usedAfter = (fenced: number) =>
    usedDisksOf({
      definition: { resources: [stored] },
      diskWriters: [recordOf(`naa.${LONG}`, 1), recordOf(`3${LONG}`, 2)],
      fencedEpoch: { [stored.name]: fenced },
    } as unknown as GroupState);
  expect(usedAfter(2)).toEqual([stored]);
  expect(usedAfter(1)).toEqual([]);
});

it('a witness takes the same spellings, and a link stays a link', () => {
  const link = `disk:/dev/disk/by-id/wwn-0x${LONG}`;
  expect([`disk:3${LONG}`, link].map(usualWitness)).toEqual([`disk:naa.${LONG}`, link]);
  expect(isSameWitness(link, `disk:naa.${LONG}`)).toBe(true);
  expect(isSameWitness(link, `disk:naa.${SHORT}`)).toBe(false);
});
