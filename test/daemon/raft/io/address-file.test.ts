import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { AddressFile } from '../../../../src/daemon/raft/io/address-file.ts';
import { scratch } from '../../../tools/scratch.ts';

const KNOWN = { 'node1.example': ['192.0.2.1', '2001:db8::1'] };
const foundIn = async (directory: string) => (await AddressFile.open(directory)).found;

it.each(['', '\0\0\0', '{"a": ["192.0', 'null', '[1]', '{"a": []}', '{"a": ["b"]}'])(
  'a file with %j counts as empty, and a running daemon repairs it',
  async (text) => {
    const directory = scratch('holdfast-addresses-');
    const file = await AddressFile.open(directory);
    file.save(KNOWN);
    await file.write();
    writeFileSync(join(directory, 'known-addresses.json'), text);
    expect(await foundIn(directory)).toEqual({});
    await file.write();
    expect(await foundIn(directory)).toEqual(KNOWN);
  },
);

it('a write that has failed is repeated after the next answer', async () => {
  const directory = join(scratch('holdfast-addresses-'), 'later');
  const file = await AddressFile.open(directory);
  file.save(KNOWN);
  await file.write();
  mkdirSync(directory);
  file.save(KNOWN);
  await expect.poll(() => foundIn(directory), { timeout: 20_000 }).toEqual(KNOWN);
});

it('a cluster without host names has no file', async () => {
  const directory = scratch('holdfast-addresses-');
  await (await AddressFile.open(directory)).write();
  expect(readdirSync(directory)).toEqual([]);
});
