/**
 * The file of `holdfast cluster backup`, and the state that `restore` makes of it. `e2e/restore.programs.test.ts` has
 * more.
 */
import { hash } from 'node:crypto';
import { chmodSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { contextOf } from '../../../src/cli/command.ts';
import type { Lines } from '../../../src/cli/render/terminal.ts';
import { backup, readBackup } from '../../../src/cli/setup/backup.ts';
import { restore } from '../../../src/cli/setup/restore.ts';
import { leftBehind } from '../../../src/cluster/predecessor.ts';
import { membersInOrder } from '../../../src/cluster/queries.ts';
import { restoredState } from '../../../src/cluster/restored.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import { MAX_EPOCH } from '../../../src/lib/ids.ts';
import { answeringDaemon } from '../answering.ts';

const EXAMPLE = readFileSync(new URL('../../../config/three-nodes.yaml', import.meta.url), 'utf8');
const here = answeringDaemon();
const config = () => join(here.directory, 'holdfast.yaml');
const file = () => join(here.directory, 'backup');
const save = (to = file()) =>
  backup({ ...contextOf({ socket: here.socket }), print: () => undefined }, to, {
    config: config(),
  });

beforeEach(async () => {
  const { clusterId } = await here.daemon.snapshot();
  writeFileSync(config(), EXAMPLE.replace(/^cluster: .*/m, `cluster: ${clusterId}`));
});

it('replaces an older backup with a private file, and no other file', async () => {
  await save();
  chmodSync(file(), 0o644);
  await save();
  expect(statSync(file()).mode & 0o777).toBe(0o600);
  await expect(save(config())).rejects.toThrow(/BACKUP_UNWRITABLE.*not a backup/);
  const { state } = here.daemon.planSnapshot;
  expect(await readBackup(file())).toMatchObject({ state, config: readFileSync(config(), 'utf8') });
});

it('writes nothing for another cluster, without a majority, or for a user who may not order', async () => {
  writeFileSync(config(), EXAMPLE.replace(/^cluster: .*/m, 'cluster: another'));
  await expect(save()).rejects.toThrow('CONFIG_INVALID');
  here.daemon.stale = true;
  await expect(save()).rejects.toThrow('NO_QUORUM');
  here.daemon.refusal = new HoldfastError('NOT_PERMITTED');
  await expect(save()).rejects.toThrow('NOT_PERMITTED');
  expect(existsSync(file())).toBe(false);
});

it.each([
  ['"lastEpoch": ', '"lastEpoch": 1', 'checksum'],
  ['backup 1', 'backup 2', 'format'],
  ['{', '', 'not complete JSON'],
])('a file with %s changed is refused', async (from, to, words) => {
  await save();
  writeFileSync(file(), readFileSync(file(), 'utf8').replace(from, to));
  await expect(readBackup(file())).rejects.toThrow(words);
});

it('a file whose state and configuration name two clusters is not restored', async () => {
  await save();
  const { format, content } = JSON.parse(readFileSync(file(), 'utf8'));
  content.state.clusterId = 'other';
  const sha256 = hash('sha256', JSON.stringify(content));
  writeFileSync(file(), JSON.stringify({ format, sha256, content }));
  const place = {
    node: 'n1',
    config: join(here.directory, 'new.yaml'),
    dataDirectory: join(here.directory, 'new'),
  };
  await expect(restore(contextOf({}), file(), place)).rejects.toThrow(
    /BACKUP_UNREADABLE.*state of other/,
  );
});

it.each([
  [
    `192.0.2.9:7401/${'k'.repeat(43)}`,
    /delete \S+\.json.*\n.*`holdfast witness use 192.0.2.9:7401\/k+`/,
  ],
  ['disk:naa.600140500000001a5e00000000000004', /^(?!.*witness use)/s],
])('the plan of a restore says what the witness %s needs', async (witness, words) => {
  await save();
  const { format, content } = JSON.parse(readFileSync(file(), 'utf8'));
  content.state.witness = witness;
  content.state.groups = {};
  for (const { member } of membersInOrder(content.state)) Object.assign(member, { addresses: {} });
  const sha256 = hash('sha256', JSON.stringify(content));
  writeFileSync(file(), JSON.stringify({ format, sha256, content }));
  const printed: string[] = [];
  const context = { ...contextOf({}), print: (lines: Lines) => void printed.push(...lines) };
  const options = { node: 'n1', address: ['a=127.0.0.1:7400'], dataDirectory: here.directory };
  await expect(
    restore(context, file(), { ...options, config: join(here.directory, 'new.yaml') }),
  ).rejects.toThrow('RESTORE_NOT_FORCED');
  expect(printed.join('\n')).toMatch(words);
});

it('a restored cluster refuses all old keys, and assumes nothing about the data', () => {
  const { state: old } = here.daemon.planSnapshot;
  const members = membersInOrder(old).map(({ member }) => member);
  const founding = {
    founder: { ...assertDefined(members[0], 'a member'), peerId: 'new' },
    by: '',
  };
  const { state } = restoredState(old, { ...founding, epochJump: 77 });
  expect(state.removed.map(({ peerId }) => peerId)).toEqual(members.map(({ peerId }) => peerId));
  const group = assertDefined(Object.values(state.groups)[0], 'a group');
  expect(leftBehind(group)).toMatchObject({ clean: null, predecessorFenced: false });
  expect(state.lastEpoch).toBe(old.lastEpoch + 77);
  const { outcome } = restoredState(old, { ...founding, epochJump: MAX_EPOCH });
  expect(outcome).toMatchObject({ code: 'EPOCHS_EXHAUSTED' });
});
