/** The tickets of waiting paths. The laboratory's set-up `multipath` has the real udev and multipathd. */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { MultipathdGate } from '../../../../src/fencing/devices/multipath/multipathd-gate.ts';
import { GLOBAL, LOCAL, sysBlock, TGT } from '../../../linux/disk/pages.ts';
import { scratch } from '../../../tools/scratch.ts';

it('a path that may be registered waits until the node holds nothing of the disk', async () => {
  const root = scratch('holdfast-gate-');
  const folder = join(root, 'naa1');
  mkdirSync(folder);
  for (const name of ['sdx', 'sdy']) writeFileSync(join(folder, name), 'new\n');
  const gate = new MultipathdGate({ members: [], identity: 'naa.1', root });
  gate.note('/dev/sdy', 'tried');
  await gate.open({ isIdle: false });
  expect(readdirSync(folder)).toEqual(['sdy']);
  await gate.open({ isIdle: true });
  expect(readdirSync(root)).toEqual([]);
});

describe('a disk that its definition names differently than the kernel', () => {
  function gateIn(root: string): MultipathdGate {
    const sys = sysBlock({ sda: TGT, sdb: TGT });
    writeFileSync(join(sys, 'sdb/device/wwid'), `naa.${GLOBAL}\n`);
    const members = ['/dev/sda', '/dev/sdb'];
    return new MultipathdGate({ members, identity: `naa.${LOCAL}`, root, sysBlock: sys });
  }

  it.each([
    ['has its tickets where the script of udev looks', GLOBAL],
    ['keeps the tickets of the previous release', LOCAL],
  ])('%s', (_, name) => {
    const root = scratch('holdfast-gate-');
    mkdirSync(join(root, `naa${name}`));
    writeFileSync(join(root, `naa${name}`, 'sdx'), 'removed\n');
    gateIn(root).note('/dev/sdy', 'tried');
    expect(readdirSync(root)).toEqual([`naa${GLOBAL}`]);
    expect(readdirSync(join(root, `naa${GLOBAL}`))).toEqual(['sdx', 'sdy']);
  });
});
