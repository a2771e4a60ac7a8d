import { expect, it, vi } from 'vitest';
import type { Applied } from '../../../../src/cluster/apply/apply.ts';
import type { Command } from '../../../../src/cluster/command.ts';
import { COLLATION_LEVEL, CONTAINER_LEVEL, levelNeeded } from '../../../../src/cluster/level.ts';
import { PROGRAM_LEVEL } from '../../../../src/cluster/upgrade/levels.ts';
import { dataRecordsOf } from '../../../../src/daemon/owner/io/data-records.ts';
import { definition, group, resource, takingOver } from '../../../cluster/a-cluster.ts';

const record = { identity: 'first', version: '', accounts: [] };

/** The log gives these answers, and then none. */
function commit(answers: readonly (Applied | null)[]) {
  const submit = vi.fn(() => new Promise<Applied | null>(() => {}));
  for (const answer of answers) submit.mockResolvedValueOnce(answer);
  const log = { state: () => takingOver, submit };
  const records = dataRecordsOf(log, { group: 'web', node: 'n1', epoch: 7 });
  const abort = new AbortController();
  return { submit, abort, done: records.commit('db', record, abort.signal) };
}

it('proposes in the epoch of the action until a majority answers', async () => {
  const { submit, done } = commit([null, { ok: true, epoch: 7 }]);
  await done;
  const call = [{ kind: 'record-data', expectedEpoch: 7, record }, expect.any(Number)];
  expect(submit.mock.calls).toMatchObject([call, call]);
});

it('throws the refusal of the cluster', async () => {
  const { done } = commit([{ ok: false, code: 'STALE_EPOCH', detail: '' }]);
  await expect(done).rejects.toMatchObject({ code: 'STALE_EPOCH' });
});

it('ends with its action', async () => {
  const { abort, done } = commit([]);
  const reason = new Error('interrupted');
  abort.abort(reason);
  await expect(done).rejects.toBe(reason);
});

it('a stamp waits for no majority', () => {
  const submit = vi.fn(() => new Promise<Applied | null>(() => {}));
  const log = { state: () => takingOver, submit };
  dataRecordsOf(log, { group: 'web', node: 'n1', epoch: 7 }).stamp('db', 'first', { atMs: 5 });
  expect(submit.mock.calls).toMatchObject([
    [{ kind: 'stamp-data', expectedEpoch: 7, stamp: { atMs: 5 } }, expect.any(Number)],
  ]);
});

it('proposes a finding about a restart only if the cluster does not have it', () => {
  const submit = vi.fn(() => new Promise<Applied | null>(() => {}));
  const log = { state: () => takingOver, submit };
  const records = dataRecordsOf(log, { group: 'web', node: 'n1', epoch: 7 });
  records.judgeRestart('db', null);
  records.judgeRestart('db', 'a typo');
  expect(submit.mock.calls).toMatchObject([[{ unsafe: 'a typo' }, expect.any(Number)]]);
});

it.each([PROGRAM_LEVEL, COLLATION_LEVEL])(
  'proposes as much of a record as level %d knows',
  async (level) => {
    const submit = vi.fn(async (_: Command): Promise<Applied> => ({ ok: true, epoch: 7 }));
    const log = { state: () => ({ ...takingOver, level }), submit };
    const records = dataRecordsOf(log, { group: 'web', node: 'n1', epoch: 7 });
    await records.commit(
      'db',
      {
        ...record,
        program: 'Valkey',
        needs: [
          { kind: 'directory', name: '/logs', of: 'a setting', rights: 'rwx' },
          { kind: 'link', name: '/tls', of: 'a setting' },
        ],
        ips: ['10.0.0.9'],
        sorting: { libc: '', icu: '', orders: {}, uses: [] },
      },
      new AbortController().signal,
    );
    expect(submit.mock.calls.map(([command]) => levelNeeded(command))).toEqual([level]);
  },
);

it.each([
  ['shop', CONTAINER_LEVEL, true],
  ['shop', CONTAINER_LEVEL - 1, false],
  ['exporter', CONTAINER_LEVEL, false],
])('the image of the container %s at level %d is pinned: %s', async (name, level, isPinned) => {
  const resources = [
    resource('disk', 'disk'),
    resource('shop', 'container', ['disk']),
    resource('exporter', 'container'),
  ];
  const web = { ...group(takingOver), definition: { ...definition('web'), resources } };
  const submit = vi.fn(async (_: Command): Promise<Applied> => ({ ok: true, epoch: 7 }));
  const log = { state: () => ({ ...takingOver, level, groups: { web } }), submit };
  const records = dataRecordsOf(log, { group: 'web', node: 'n1', epoch: 7 });
  const launch = { id: 'sha256:0a', digests: [] };
  await records.imageRecord?.(name, 'shop:1')?.commit(launch, new AbortController().signal);
  const expected = isPinned ? [{ kind: 'pin-image', pin: launch, replaces: null }] : [];
  expect(submit.mock.calls.map(([command]) => command)).toMatchObject(expected);
});
