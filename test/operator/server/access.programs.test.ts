import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { groupId } from '../../../src/linux/host/accounts.ts';
import { accessOf, OPEN, socketRights } from '../../../src/operator/server/access.ts';
import { authorOf } from '../../../src/operator/server/author.ts';
import { createOperatorServer } from '../../../src/operator/server/server.ts';
import { scratch } from '../../tools/scratch.ts';
import { askAs, type Request } from './as-another.ts';
import { FakeDaemon } from './fake-daemon.ts';
import { ask } from './unix-client.ts';

const ADMINS = 5_001;
const READERS = 5_002;
const RULES = { adminGroup: ADMINS, readOnlyGroup: READERS };
const peer = (uid: number, ...groups: readonly number[]) => ({ pid: 1, uid, groups });

describe('the rules', () => {
  it.each([
    ['root', peer(0, 0), 'admin'],
    ['the user of the daemon', peer(990, 990), 'admin'],
    ['an admin, by a further group', peer(1_000, 100, ADMINS), 'admin'],
    ['a reader', peer(1_001, READERS), 'read-only'],
    ['somebody in both', peer(1_002, READERS, ADMINS), 'admin'],
    ['anybody else', peer(1_003, 100), 'none'],
  ] as const)('%s', (_who, who, access) => {
    expect(accessOf(who, RULES, 990)).toBe(access);
  });

  it('without groups the permissions of the socket are the rule', () => {
    expect(accessOf(peer(1_003, 100), OPEN, 990)).toBe('admin');
    expect(socketRights(OPEN)).toEqual({ group: null, mode: 0o660 });
    expect(socketRights({ ...RULES, readOnlyGroup: null })).toEqual({ group: ADMINS, mode: 0o660 });
    expect(socketRights(RULES)).toEqual({ group: ADMINS, mode: 0o666 });
  });
});

describe('the author of an order', () => {
  it('has the uid of the kernel, whatever the request says', () => {
    const headers = { 'x-holdfast-operator': 'root (uid 0)', 'x-holdfast-reason': '%zz' };
    expect(authorOf(headers, 1_000)).toBe('root (uid 0) (uid 1000), because %zz');
    expect(authorOf({}, 7)).toBe('operator (uid 7)');
  });

  it('cannot draw on a terminal, nor write without end', () => {
    const reason = encodeURIComponent(`\u001b[2J${'y'.repeat(500)}\u202e`);
    const text = authorOf({ 'x-holdfast-reason': reason }, 1);
    expect(text).not.toMatch(/\p{C}/u);
    expect(text.length).toBeLessThan(300);
  });
});

describe('groups of the machine', () => {
  it('are found by name and by number', () => {
    const directory = scratch('holdfast-groups-');
    const path = join(directory, 'group');
    writeFileSync(path, 'root:x:0:\nholdfast:x:990:alice,bob\n');
    expect(groupId('holdfast', path)).toBe(990);
    expect(groupId('5001', path)).toBe(5_001);
    expect(groupId('nobody-has-this', path)).toBeNull();
  });
});

describe('other users', () => {
  it('cannot take the connections of root', async () => {
    const directory = scratch('holdfast-access-');
    chmodSync(directory, 0o755);
    const socketPath = join(directory, 'socket');
    const server = createOperatorServer({ daemon: new FakeDaemon(), socketPath, access: RULES });
    await server.start();
    onTestFinished(() => server.stop());
    // It prints a line when the server ends a connection, because all its places are taken.
    const script = `for (let i = 0; i < 200; i++) 
      net.connect(process.argv[1]).on('close', console.log).on('error', () => {}).resume().write('G')`;
    for (const gid of [READERS, 7_777]) {
      const hog = spawn(process.execPath, ['-e', script, socketPath], { uid: gid, gid, cwd: '/' });
      onTestFinished(() => void hog.kill('SIGKILL'));
      await once(hog.stdout, 'data');
    }
    expect((await ask(socketPath, 'GET', '/v1/status')).status).toBe(200);
  }, 60_000);

  it('ask, order or are turned away by the groups that the kernel knows', async () => {
    const directory = scratch('holdfast-access-');
    chmodSync(directory, 0o755);
    const socketPath = join(directory, 'socket');
    const daemon = new FakeDaemon();
    const server = createOperatorServer({ daemon, socketPath, access: RULES });
    await server.start();
    onTestFinished(() => server.stop());
    expect(statSync(socketPath)).toMatchObject({ gid: ADMINS });
    const status = { method: 'GET', path: '/v1/status' } as const;
    const metrics = { method: 'GET', path: '/metrics' } as const;
    const move = { method: 'POST', path: '/v1/groups/ledger/move' } as const;
    const as = async (gid: number, ...requests: readonly Request[]): Promise<readonly number[]> => {
      const told = await askAs({ uid: gid + 10_000, gid }, socketPath, requests);
      return told.map((answer) => answer.status);
    };
    expect(await as(READERS, status, move)).toEqual([200, 403]);
    expect(await as(7_777, status, metrics)).toEqual([403, 403]);
    expect(daemon.asked).toHaveLength(1);
    expect(await as(ADMINS, move)).toEqual([200]);
    expect(daemon.asked.at(-1)).toEqual([
      'move',
      { group: 'ledger', to: null, locationPreferenceMs: 28_800_000 },
      `operator (uid ${ADMINS + 10_000})`,
    ]);
  });
});
