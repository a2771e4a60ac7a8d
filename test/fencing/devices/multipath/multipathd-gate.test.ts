/** The tickets of waiting paths. The laboratory's set-up `multipath` has the real udev and multipathd. */
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { MultipathdGate } from '../../../../src/fencing/devices/multipath/multipathd-gate.ts';
import { scratch } from '../../../tools/scratch.ts';

it('a path that may be registered waits until the node holds nothing of the disk', async () => {
  const root = scratch('holdfast-gate-');
  const folder = join(root, 'naa1');
  mkdirSync(folder);
  for (const name of ['sdx', 'sdy']) writeFileSync(join(folder, name), 'new\n');
  const gate = new MultipathdGate('naa.1', root);
  gate.note('/dev/sdy', 'tried');
  await gate.open({ isIdle: false });
  expect(readdirSync(folder)).toEqual(['sdy']);
  await gate.open({ isIdle: true });
  expect(readdirSync(root)).toEqual([]);
});
