/** Which paths a name leads to. */
import { describe, expect, it } from 'vitest';
import {
  describeDisks,
  findAllByIdentity,
  findByIdentity,
  knownDisks,
  listDisks,
  pathsTo,
} from '../../../src/linux/disk/known-disks.ts';
import { diskSchema } from '../../../src/resources/storage/disk/manifest.ts';
import { GLOBAL, LOCAL, naa, nameString, ofPort, page, sysBlock, TGT, t10 } from './pages.ts';

const [WWID, FORMER] = [`naa.${GLOBAL}`, `naa.${LOCAL}`];
const OTHER = '6'.repeat(32);

it('the disks of a machine are listed with identities that a file can name', async () => {
  const root = sysBlock({
    sda: TGT,
    sdb: page(t10('ATA     X 1 ')),
    sdc: TGT,
    sdd: page(ofPort(OTHER)),
  });
  const disks = await knownDisks(root);
  expect(describeDisks(disks, root).split('\n')).toEqual([
    'this machine has these disks:',
    `    "${WWID}"  2.0 GiB  sda, sdc`,
    '    "t10.ATA     X 1"  2.0 GiB  sdb',
  ]);
  for (const identity of disks.keys()) expect(diskSchema.parse({ identity })).toEqual({ identity });
});

it('a disk with two names is found by both, and by no further designator', async () => {
  const root = sysBlock({ sda: TGT, sdb: page(naa(OTHER)), sdc: TGT });
  for (const name of [WWID, FORMER])
    expect(await findByIdentity(name, root)).toEqual(['/dev/sda', '/dev/sdc']);
  expect(await findByIdentity('t10.IET     00010001', root)).toEqual([]);
  expect(await listDisks(({ former }) => former, root)).toMatchObject([
    { identity: FORMER, otherIdentity: WWID, paths: 2 },
    { identity: `naa.${OTHER}` },
  ]);
});

describe.each([
  ['former name', TGT, page(naa(LOCAL), naa(OTHER)), FORMER],
  [
    'wwid',
    page(naa(GLOBAL), nameString('iqn.2026-01.lab:t')),
    page(naa(OTHER), nameString('iqn.2026-01.lab:t')),
    'iqn.2026-01.lab:t',
  ],
])('two disks with the same %s', (_, sda, sdb, shared) => {
  it('are refused under it, and found under their other names', async () => {
    const root = sysBlock({ sda, sdb });
    await expect(findByIdentity(shared, root)).rejects.toMatchObject({
      code: 'DISK_IDENTITY_MISMATCH',
    });
    expect(await findByIdentity(WWID, root)).toEqual(['/dev/sda']);
    expect(await findAllByIdentity(shared, root)).toEqual(['/dev/sda', '/dev/sdb']);
  });

  it('are never listed under it', async () => {
    const listed = await listDisks(({ former }) => former, sysBlock({ sda, sdb }));
    expect(listed.map(({ identity }) => identity)).toEqual([WWID, `naa.${OTHER}`]);
    expect(JSON.stringify(listed)).not.toContain(shared);
  });
});

it('a path of another disk with the same former name is no path to a confirmed disk', async () => {
  const root = sysBlock({ sda: page(naa(LOCAL), naa(OTHER)), sdb: TGT });
  expect(await pathsTo({ wwid: WWID, former: FORMER }, root)).toEqual(['/dev/sdb']);
});

it('one disk behind two targets keeps its NAA 6, although its name strings differ', async () => {
  const through = (target: string) =>
    page(naa(GLOBAL), nameString(`iqn.2026-01.lab:${target},L,0x1`));
  const root = sysBlock({ sda: through('a'), sdb: through('b') });
  expect([...(await knownDisks(root))]).toEqual([[WWID, ['sda', 'sdb']]]);
  expect(await findByIdentity(WWID, root)).toEqual(['/dev/sda', '/dev/sdb']);
});
