/** Two administrators edit one cluster. The real state machine applies their commands. */
import { describe, expect, it } from 'vitest';
import { apply } from '../../../src/cluster/apply/apply.ts';
import { decodeState, encodeState } from '../../../src/cluster/codec.ts';
import type { Command } from '../../../src/cluster/command.ts';
import type { GroupDefinition } from '../../../src/cluster/definition.ts';
import { GUARD_LEVEL, levelNeeded, MINIMUM_LEVEL } from '../../../src/cluster/level.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import { newestOf, revisionOf } from '../../../src/cluster/wanted/revisions.ts';
import type { Runtime } from '../../../src/daemon/runtime.ts';
import type { HoldfastError } from '../../../src/lib/error.ts';
import type { RequestOf } from '../../../src/operator/api/operator.ts';
import {
  createOperatorView,
  type OperatorViewOptions,
} from '../../../src/operator/operator-view.ts';
import {
  applyAll,
  assign,
  definition,
  founded,
  group,
  onN1,
  refusal,
  releaseTo,
  stoppedN1,
} from '../../cluster/a-cluster.ts';
import { aNode } from '../../daemon/a-node.ts';

type Request = Partial<RequestOf<'apply'>>;

/** `beforeCommit` runs between the submission of a command and its entry in the log. */
function aCluster(level = GUARD_LEVEL) {
  const driver = aNode({ replica: { state: { ...founded, level } }, members: { all: [] } });
  const { replica } = driver;
  const submitted: Command[] = [];
  const submit = async (command: Command) => {
    submitted.push(command);
    await cluster.beforeCommit();
    const { state, outcome } = apply(replica.state, submitted.length, command);
    replica.state = state;
    return outcome;
  };
  const world = { clock: { now: () => 0, after: async () => undefined } };
  const runtime = { driver, world, submit, confirmRead: async () => true } as unknown as Runtime;
  const view = createOperatorView(runtime, {} as OperatorViewOptions);
  const nothing = { groups: [], gone: [], capacities: {}, prune: false, dryRun: false, yes: true };
  const cluster = {
    view,
    submitted,
    beforeCommit: async (): Promise<unknown> => undefined,
    state: () => replica.state,
    commit(...commands: readonly Command[]): void {
      replica.state = applyAll(replica.state, ...commands);
    },
    read: (...names: readonly string[]) =>
      Object.fromEntries(names.map((name) => [name, revisionOf(replica.state, name)])),
    apply: (request: Request, by = 'ada') => view.apply({ ...nothing, ...request }, by),
    /** The detail of the refusal. */
    async refused(request: Request): Promise<string> {
      const error: HoldfastError = await cluster.apply(request).then(
        () => expect.unreachable('it was accepted'),
        (thrown) => thrown,
      );
      expect(error.code, error.message).toBe('REVISION_MISMATCH');
      return String(error.context['detail']);
    },
  };
  return cluster;
}

const web = (...preferred: readonly string[]) => definition('web', preferred);
const empty = (name: string): GroupDefinition => ({ group: name, resources: [], preferred: [] });
const deletion = (name: string): Command => ({ kind: 'delete-group', group: name, by: 'bob' });

function defining(state: ClusterState, wanted: GroupDefinition, more = {}): Command {
  const expectedRevision = state.groups[wanted.group]?.revision ?? 0;
  return { kind: 'define-group', definition: wanted, expectedRevision, by: 'bob', ...more };
}

function withFilesystem(directory: string): GroupDefinition {
  const resources = web().resources.map((resource) =>
    resource.type === 'filesystem' ? { ...resource, parameters: { directory } } : resource,
  );
  return { ...web(), resources };
}

describe.each([MINIMUM_LEVEL, GUARD_LEVEL])('at feature level %i', (level) => {
  it('a stale edit is refused with the unseen change and its author', async () => {
    const cluster = aCluster(level);
    const revisions = cluster.read('web');
    await cluster.apply({ groups: [web('n2')], revisions }, 'bob');
    for (const dryRun of [true, false]) {
      expect(
        (await cluster.refused({ groups: [web('n3')], revisions, dryRun })).split('\n    '),
      ).toEqual([
        `group web has revision ${cluster.read('web')['web']}, not ${revisions['web']}; the last change was by bob`,
        'changed since you read it:',
        '  preferred: [] → [n2]',
      ]);
    }
    expect(cluster.submitted.map(levelNeeded).every((needed) => needed <= level)).toBe(true);
  });

  it('the same edit succeeds a second time, and one without a revision overwrites', async () => {
    const cluster = aCluster(level);
    const request = { groups: [web('n2')], revisions: cluster.read('web') };
    await cluster.apply(request);
    expect((await cluster.apply(request)).data.changes).toEqual([]);
    await cluster.apply({ groups: [web('n3')] });
    expect(group(cluster.state()).definition.preferred).toEqual(['n3']);
  });

  it('starts, moves, stops, snapshots and edits of other groups leave a revision as it is', () => {
    const cluster = aCluster(level);
    const before = cluster.read('web');
    cluster.commit(
      assign('web', 0, 'n1'),
      { kind: 'fenced', ...onN1, disk: 'disk' },
      { kind: 'serving', ...onN1, timings: [] },
      releaseTo('n2'),
      stoppedN1,
      { kind: 'set-mode', subject: { kind: 'group', group: 'web' }, mode: 'standby', by: 'bob' },
      defining(cluster.state(), empty('mail')),
    );
    const restored = decodeState(encodeState(cluster.state()));
    expect({ web: restored.ok && revisionOf(restored.value, 'web') }).toEqual(before);
  });

  it('an edit that was taken back leaves the first reading valid', async () => {
    const cluster = aCluster(level);
    const revisions = cluster.read('web');
    await cluster.apply({ groups: [web('n2')], revisions });
    await cluster.view.rollback({ group: 'web', revision: null, dryRun: false, yes: true }, 'ada');
    await cluster.apply({ groups: [web('n3')], revisions });
    expect(group(cluster.state()).definition.preferred).toEqual(['n3']);
  });

  it('a deleted group does not come back, and its successor is not overwritten', async () => {
    const cluster = aCluster(level);
    const request = { groups: [web('n3')], revisions: cluster.read('web') };
    cluster.commit(deletion('web'));
    expect(await cluster.refused(request)).toMatch(/^group web was deleted after revision 1-/);
    cluster.commit(defining(cluster.state(), web('n2')));
    expect(await cluster.refused(request)).toContain('preferred: [] → [n2]');
  });

  it('a copy under a name that the cluster has never had is created', async () => {
    const cluster = aCluster(level);
    await cluster.apply({ groups: [empty('copy')], revisions: { copy: '7-0123456789ab' } });
    expect(group(cluster.state(), 'copy').revision).toBe(1);
  });

  it('an unknown revision is refused with what the edit would change', async () => {
    const request = { groups: [web('n3')], revisions: { web: '1-0123456789ab' } };
    expect(await aCluster(level).refused(request)).toMatch(
      /your edit would change:\n +preferred: \[\] → \[n3\]$/,
    );
  });

  it('prune deletes what its author has read, and nothing that is newer', async () => {
    const cluster = aCluster(level);
    cluster.commit(defining(cluster.state(), empty('old')));
    const request = { groups: [web()], prune: true, revisions: cluster.read('web', 'old') };
    cluster.commit(defining(cluster.state(), empty('constructor')));
    expect(await cluster.refused(request)).toMatch(/^group constructor .* pruning would delete it/);
    cluster.commit(defining(cluster.state(), { ...empty('old'), preferred: ['n1'] }));
    const withNew = { ...request, gone: ['constructor'] };
    expect(await cluster.refused(withNew)).toMatch(/^group old has revision 2-.*\[\] → \[n1\]$/s);
    await cluster.apply({ ...withNew, revisions: cluster.read('web', 'old') });
    expect(Object.keys(cluster.state().groups)).toEqual(['web']);
  });

  it.each([
    [
      'creates the same group',
      { groups: [empty('mail')] },
      { ...empty('mail'), preferred: ['n1'] },
    ],
    ['edits a group that did not differ', { groups: [web()] }, web('n2')],
    ['creates a group before a prune', { groups: [web()], prune: true }, empty('mail')],
    ['edits a group before its deletion', { gone: ['web'] }, web('n2')],
  ])('the revisions of a dry run notice if somebody %s', async (_name, request, other) => {
    const cluster = aCluster(level);
    const { revisions } = (await cluster.apply({ ...request, dryRun: true })).data;
    cluster.commit(defining(cluster.state(), other));
    expect(await cluster.refused({ ...request, revisions })).toContain(`group ${other.group} has`);
    expect(cluster.submitted).toEqual([]);
  });

  it('a pending definition is not cancelled unseen, and keeps its revision when it comes into force', async () => {
    const cluster = aCluster(level);
    const revisions = cluster.read('web');
    cluster.commit(assign('web', 0, 'n1'));
    cluster.commit(defining(cluster.state(), withFilesystem('/srv/b'), { whenDown: true }));
    expect(await cluster.refused({ groups: [web()], revisions })).toContain('→ /srv/b');
    const pending = cluster.read('web');
    cluster.commit(releaseTo(null), stoppedN1, defining(cluster.state(), withFilesystem('/srv/b')));
    expect(cluster.read('web')).toEqual(pending);
  });

  it('an edit that the log puts first wins, and the loser is told what it has done already', async () => {
    const cluster = aCluster(level);
    const request = { groups: [empty('mail'), web('n3')], revisions: cluster.read('web') };
    cluster.beforeCommit = async () =>
      cluster.submitted.length === 2 && cluster.commit(defining(cluster.state(), web('n2')));
    expect(await cluster.refused(request)).toMatch(
      /\[n2\]\n +this command has already created mail$/,
    );
    expect(group(cluster.state()).definition.preferred).toEqual(['n2']);
  });

  it('two equal edits at the same moment both succeed', async () => {
    const cluster = aCluster(level);
    const request = { groups: [web('n2')], revisions: cluster.read('web') };
    await Promise.all([cluster.apply(request), cluster.apply(request, 'bob')]);
    expect(cluster.submitted).toHaveLength(2);
    expect(group(cluster.state()).revision).toBe(2);
  });
});

describe('the log itself', () => {
  it('refuses a deletion that an edit has overtaken', async () => {
    const cluster = aCluster();
    cluster.beforeCommit = async () => cluster.commit(defining(cluster.state(), web('n2')));
    expect(await cluster.refused({ gone: ['web'], revisions: cluster.read('web') })).toContain(
      '[n2]',
    );
  });

  it('refuses an edit of a group that was deleted and created again', async () => {
    const cluster = aCluster();
    const created = defining({ ...founded, groups: {} }, web('n2'));
    cluster.beforeCommit = async () => cluster.commit(deletion('web'), created);
    await cluster.refused({ groups: [web('n3')], revisions: cluster.read('web') });
    expect(group(cluster.state())).toMatchObject({ revision: 2, definition: web('n2') });
  });

  it('lets only one of two pending definitions win, each time', () => {
    const cluster = aCluster();
    cluster.commit(assign('web', 0, 'n1'));
    for (const expectedPending of [0, 1, 2]) {
      const edit = (name: string) =>
        defining(cluster.state(), withFilesystem(`/srv/${name}${expectedPending}`), {
          whenDown: true,
          expectedPending,
        });
      cluster.commit(edit('first'));
      expect(refusal(cluster.state(), edit('second'))).toBe('REVISION_MISMATCH');
    }
    expect(newestOf(cluster.state(), 'web')?.definition).toEqual(withFilesystem('/srv/first2'));
  });

  it('keeps the state and the commands of the previous release below its level', () => {
    const cluster = aCluster(MINIMUM_LEVEL);
    cluster.commit(deletion('web'));
    cluster.commit(defining(cluster.state(), web()), assign('web', 0, 'n1'));
    for (const directory of ['/a', '/b'])
      cluster.commit(defining(cluster.state(), withFilesystem(directory), { whenDown: true }));
    const { revision, pending } = group(cluster.state());
    expect({ revision, pending }).toEqual({
      revision: 1,
      pending: { definition: withFilesystem('/b'), by: 'bob' },
    });
    const guarded: readonly Command[] = [
      defining(cluster.state(), web(), { expectedPending: 1 }),
      { kind: 'delete-group', group: 'web', expectedRevision: 1, by: 'bob' },
      { kind: 'delete-volume', volume: 'shared', expectedRevision: 1, by: 'bob' },
    ];
    for (const command of guarded)
      expect(refusal(cluster.state(), command)).toBe('FEATURE_LEVEL_LOW');
  });
});
