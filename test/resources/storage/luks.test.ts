import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { Parameter } from '../../../src/cluster/definition.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import { OK } from '../../../src/resources/agent.ts';
import { scratch } from '../../tools/scratch.ts';
import { DISK_A, DISK_B, Host, named } from './a-host.ts';

const MAP = 'holdfast+db+vault';
const OPEN = /cryptsetup open/;
const COMMAND = { 'key-command': ['fetch-key', '--token', 's3cret; reboot'] };

const withKey = (key: Record<string, Parameter>) =>
  new Host(DISK_A, named('vault', 'luks', { disk: 'a', ...key }));

function keyFile(mode: number): string {
  const directory = scratch('holdfast-key-');
  const path = join(directory, 'key');
  writeFileSync(path, 'key');
  chmodSync(path, mode);
  return path;
}

describe('the key of an encrypted device', () => {
  it('goes to cryptsetup as the name of its file', async () => {
    const path = keyFile(0o600);
    const host = withKey({ 'key-file': path });
    expect(await host.act('start', 'vault')).toEqual(OK);
    expect(host.calls.at(-1)).toBe(
      `cryptsetup open --type luks /dev/sda ${MAP} --key-file ${path}`,
    );
  });

  it.each(['preflight', 'start'] as const)(
    'fails the %s if other users can read its file',
    async (verb) => {
      const host = withKey({ 'key-file': keyFile(0o640) });
      expect(await host.act(verb, 'vault')).toMatchObject({ code: 'SECRET_FILE_EXPOSED' });
      expect(host.calls.join()).not.toMatch(OPEN);
    },
  );

  it('comes from a command whose words the shell gets only as arguments', async () => {
    let args: readonly string[] = [];
    const host = withKey(COMMAND).on(OPEN, (argv) => {
      args = argv;
      return {};
    });
    expect(await host.act('start', 'vault')).toEqual(OK);
    const reader = ['cryptsetup', 'open', '--type', 'luks', '/dev/sda', MAP, '--key-file', '-'];
    const script = expect.stringMatching(
      /^\(shift 8; "\$@" 2>\/dev\/null .*\) \|( "\$\{\d\}"){8}$/,
    );
    expect(args).toEqual(['sh', '-c', script, 'sh', ...reader, ...COMMAND['key-command']]);
  });

  it('makes a standby ineligible if its command is not installed', async () => {
    const host = withKey(COMMAND);
    expect(await host.act('preflight', 'vault')).toEqual(OK);
    host.notInstalled.add('fetch-key');
    expect(await host.act('preflight', 'vault')).toMatchObject({ code: 'COMMAND_NOT_FOUND' });
    expect(host.calls).toEqual([]);
  });

  it('makes a standby ineligible if the keyring lacks it', async () => {
    const host = withKey({ 'key-keyring': 'holdfast:absent' });
    expect(await host.act('preflight', 'vault')).toMatchObject({ code: 'LUKS_KEY_MISSING' });
  });
});

describe('a failed start names its cause, and no word of the key command', () => {
  const timeOut = (argv: readonly string[]) => {
    throw new HoldfastError('COMMAND_TIMED_OUT', { command: argv.join(' ') });
  };

  it.each([
    ['LUKS_KEY_WRONG', { status: 2 }],
    ['LUKS_KEY_MISSING', { status: 2, stderr: 'the key command ended with status 7\n' }],
    ['MAPPING_FAILED', { status: 5 }],
    ['COMMAND_TIMED_OUT', timeOut],
  ])('%s', async (code, answer) => {
    const outcome = await withKey(COMMAND).on(OPEN, answer).act('start', 'vault');
    expect(outcome.code).toBe(code);
    expect(outcome.detail).not.toMatch(/fetch-key|s3cret/);
  });

  it('LUKS_HEADER_MISSING', async () => {
    const host = withKey(COMMAND).on(/cryptsetup/, { status: 1 });
    expect(await host.act('start', 'vault')).toMatchObject({ code: 'LUKS_HEADER_MISSING' });
  });
});

it('an open device is not opened again', async () => {
  const host = withKey(COMMAND);
  host.map(MAP, ['sda']);
  expect(await host.act('start', 'vault')).toEqual(OK);
  expect(host.calls.join()).not.toMatch(OPEN);
});

describe('an encrypted logical volume on a partition and a disk', () => {
  const stack = () =>
    new Host(
      DISK_A,
      DISK_B,
      named('part', 'partition', { disk: 'a', number: 1 }),
      named('pool', 'volume-group', { vgname: 'shop', disks: ['part', 'b'] }),
      named('vault', 'luks', { disk: 'pool', volume: 'data', ...COMMAND }),
    );

  it('opens its own volume, and not an internal one of LVM', async () => {
    const host = stack();
    host.map('shop-data-real', ['sda']);
    expect(await host.act('start', 'vault')).toMatchObject({ code: 'VOLUME_MISSING' });
    host.map('shop-data', ['sda']);
    expect(await host.act('start', 'vault')).toEqual(OK);
    expect(host.calls.at(-1)).toContain(`--type luks /dev/mapper/shop-data ${MAP} `);
  });

  it('tells the guardian both disks at the bottom', () => {
    expect(stack().teardown('vault')).toEqual([
      { kind: 'remove-maps', stem: MAP, disks: ['/dev/sdb', '/dev/sda'] },
    ]);
  });
});
