/** `volumes:` from the file to the replicated state, and back. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { checkConfig } from '../../src/config/load.ts';
import { refusalOfVolume } from '../../src/config/refusal.ts';
import { writtenVolume } from '../../src/config/written.ts';
import { aVolume } from '../volume/a-volume.ts';
import { VALID } from './fixture.ts';

const EXAMPLE = readFileSync(new URL('../../config/examples/volume.yaml', import.meta.url), 'utf8');
const DISK = 'naa.600140500000000000000000000000b1';
const read = (text: string) => checkGroupsFile('v.yaml', text, ['node1', 'node2']);
const second = (identity: string, directory: string, interconnect = 'lan-a') =>
  `volumes:\n  - {name: other, disk: {identity: ${identity}}, ` +
  `cluster-filesystem: {directory: ${directory}}, interconnect: ${interconnect}}`;

describe('a file with a volume', () => {
  it('reads the same after `show` has printed it', () => {
    const more =
      '  device: {per-node: {node2: /dev/sdb}}\n    nodes: [node2]\n' +
      '    on-expulsion: reset\n    monitor-timeout: 9s\n    cluster-filesystem:';
    const { wanted, faults } = read(EXAMPLE.replace('cluster-filesystem:', more));
    expect(faults).toEqual([]);
    expect(wanted?.volumes).toMatchObject([
      { nodes: ['node2'], disk: { monitorTimeoutMs: 9_000 } },
    ]);
    expect(wanted?.volumes?.map(refusalOfVolume)).toEqual([null]);
    expect(
      read(stringify({ volumes: wanted?.volumes?.map(writtenVolume) })).wanted?.volumes,
    ).toEqual(wanted?.volumes);
  });

  it.each([
    ['noatime', 'lockproto=lock_nolock', "bypass the cluster's locks"],
    ['noatime', 'localflocks', 'the same file lock'],
    ['noatime', 'nobarrier', 'write barriers'],
    ['type: gfs2', 'type: ocfs2', 'needs GFS2'],
    ['name: shared', 'name: a.b', 'at most 30'],
    ['name: shared', `name: ${'a'.repeat(31)}`, 'at most 30'],
    ['name: shared', 'name: downloads', 'already used'],
    ['directory: /srv/shared', 'directory: /', 'not /'],
    ['interconnect: lan-a', '', 'interconnect'],
    ['interconnect: lan-a', 'interconnect: lan-a\n    nodes: [node9]', 'node9'],
    [`identity: ${DISK}`, 'device: /dev/sda', 'identity'],
    [DISK, `${DISK}\n      reservation-type: 1`, 'unknown key'],
    ['volume: shared', 'volume: shard', 'no volume shard'],
    ['volumes:', second(DISK, '/srv/other'), '(volume other)'],
    ['volumes:', second('naa.2', '/srv/shared//inner'), 'lies above mount point'],
    ['volumes:', second('naa.2', '/srv/shared2', 'lan-b'), 'over one interconnect'],
    ['volumes:', 'interconnects: [a, b]\nvolumes:', 'no interconnect lan-a'],
    ['volumes:', 'delete: [shared]\nvolumes:', 'deletes volume shared'],
    [
      'resources:',
      `resources:\n      - {name: d, type: disk, identity: ${DISK}}`,
      '(group downloads, resource d)',
    ],
  ])('gives one fault if %j becomes %j', (right, wrong, expected) => {
    const { faults } = read(EXAMPLE.replace(right, wrong));
    expect(faults.map(({ detail, remedy }) => detail + remedy)).toEqual([
      expect.stringContaining(expected),
    ]);
  });

  it('is checked against the witness in the file of a node', () => {
    const over = checkConfig('f', VALID).config?.interconnects[0];
    const text = `${VALID}\n${second(DISK, '/mnt/other', over)}\n`;
    expect(checkConfig('f', text).config?.volumes).toMatchObject([{ volume: 'other' }]);
    expect(checkConfig('f', `${text}witness: disk:${DISK}`).faults).toMatchObject([
      { detail: expect.stringContaining(`disk ${DISK} is already used`) },
    ]);
  });
});

it('an unsafe option is refused also without a file', () => {
  const filesystem = {
    type: 'gfs2',
    directory: '/srv/a',
    options: ['lockproto=lock_nolock'],
  } as const;
  expect(refusalOfVolume(aVolume({ filesystem }))).toContain('bypass');
});
