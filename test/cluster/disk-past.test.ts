/** What the state tells a takeover about the earlier writers of a disk. */
import { expect, it } from 'vitest';
import { diskPasts } from '../../src/cluster/disk-past.ts';
import { type ClusterState, WRITER_LIMIT } from '../../src/cluster/state.ts';
import { applyAll, assign, definition, group, serving, takingOver } from './a-cluster.ts';

const pastIn = (state: ClusterState) => diskPasts(group(state))['disk'];
const third = applyAll(
  serving,
  {
    kind: 'stopped',
    group: 'web',
    expectedEpoch: 1,
    node: 'n1',
    clean: true,
    proof: 'owner',
    secret: null,
  },
  assign('web', 1, 'n2'),
  assign('web', 2, 'n3'),
);

it('the first owner has no predecessor', () => {
  expect(pastIn(takingOver)).toEqual({ fenced: 0, epochs: [], isComplete: true });
});

it('an epoch without a report may have written', () => {
  const epochs = [
    { epoch: 1, clean: true },
    { epoch: 2, clean: false },
  ];
  expect(pastIn(third)).toEqual({ fenced: 1, epochs, isComplete: true });
});

it('the past is the same without a history, but not complete after a recovery', () => {
  expect(pastIn({ ...third, history: [] })).toEqual(pastIn(third));
  const recovered = applyAll(third, { kind: 'recover', survivors: ['n3'], epochJump: 9, by: 'op' });
  expect(pastIn(recovered)?.isComplete).toBe(false);
});

function stopped(state: ClusterState, clean: boolean): ClusterState {
  const { epoch: expectedEpoch, owner } = group(state);
  const report = { group: 'web', expectedEpoch, node: owner ?? '', clean, secret: null };
  return applyAll(state, { kind: 'stopped', ...report, proof: 'owner' });
}

const next = (state: ClusterState) => applyAll(state, assign('web', group(state).epoch, 'n2'));

it.each([true, false])('a full record keeps the epoch that fenced; clean stops: %s', (clean) => {
  let state = serving;
  for (let i = 0; i < 2 * WRITER_LIMIT; i += 1) state = next(stopped(state, clean));
  expect(pastIn(state)).toMatchObject({ fenced: 1, isComplete: clean });
  expect(pastIn(state)?.epochs).toHaveLength(WRITER_LIMIT - 1);
  expect(pastIn(state)?.epochs[0]).toEqual({ epoch: 1, clean });
});

it('the past follows the identity of a disk, also through a rollback', () => {
  const withDisk = (state: ClusterState, parameters: Record<string, string>): ClusterState => {
    const web = definition('web');
    const resources = web.resources.map((writer) =>
      writer.type === 'disk' ? { ...writer, parameters } : writer,
    );
    const defined = { definition: { ...web, resources }, expectedRevision: group(state).revision };
    return next(applyAll(state, { kind: 'define-group', ...defined, by: 'op' }));
  };
  const other = withDisk(stopped(serving, false), { identity: 'naa.2' });
  expect(pastIn(other)).toMatchObject({ epochs: [], isComplete: true });
  expect(pastIn(withDisk(stopped(other, true), {}))?.epochs).toEqual([{ epoch: 1, clean: false }]);
});
