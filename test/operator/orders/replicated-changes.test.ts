/** What `apply` refuses because of the committed groups. */
import { expect, it } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import type { GroupDefinition } from '../../../src/cluster/definition.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import { PROBLEMS } from '../../../src/lib/problems.ts';
import { refuseUnfitReplicated } from '../../../src/operator/orders/replicated-changes.ts';
import { assign, group, resource } from '../../cluster/a-cluster.ts';
import { filesystemOn, MirrorStage } from '../status/a-mirror.ts';
import { ReplicaStage, replicatedGroup } from './a-replicated-database.ts';

const ON_DISK: GroupDefinition = {
  group: 'shop',
  preferred: [],
  resources: [
    resource('disk', 'disk'),
    filesystemOn('disk', 'shop'),
    { ...resource('db', 'postgresql', ['shop']), parameters: { directory: '/srv/shop/data' } },
  ],
};

const define = (definition: GroupDefinition): Command => ({
  kind: 'define-group',
  definition,
  expectedRevision: 0,
  by: 'ada',
});
const applying =
  (state: ClusterState, ...commands: readonly Command[]) =>
  () =>
    refuseUnfitReplicated(
      state,
      commands.map((command) => ({ command })),
    );

it('a second database on a node needs another port, unless the first one gives its port up', () => {
  const { state } = new ReplicaStage();
  const more = (port: number) =>
    define(replicatedGroup({ nodes: ['n2', 'n3'], directory: '/srv/more', port }, 'more'));
  expect(applying(state, more(5432))).toThrow(/DUPLICATE_ADDRESS.*port 5432 of n2/);
  expect(applying(state, more(5433))).not.toThrow();
  expect(applying(state, more(5432), define(replicatedGroup({ port: 5433 })))).not.toThrow();
  expect(
    applying(state, more(5432), { kind: 'delete-group', group: 'shop', by: 'ada' }),
  ).not.toThrow();
});

it('a new leg must be on a member', () => {
  const { state } = new ReplicaStage();
  expect(applying(state, define(replicatedGroup({ nodes: ['n1', 'n9'] })))).toThrow('UNKNOWN_NODE');
});

it('a database leaves its disk only while it is stopped', () => {
  const stage = new MirrorStage([...ON_DISK.resources]);
  stage.commit(assign('shop', group(stage.state, 'shop').epoch, 'n1'));
  expect(applying(stage.state, define(replicatedGroup()))).toThrow(
    /SERVICE_RUNNING.*runs on a disk/,
  );
  expect(applying(stage.stop().state, define(replicatedGroup()))).not.toThrow();
});

it.each([ON_DISK, replicatedGroup({ directory: '/srv/other' })])(
  'a database leaves its replicated directory only while it is stopped (%#)',
  async (wanted) => {
    const stage = await new ReplicaStage().pair();
    expect(applying(stage.state, define(replicatedGroup({ port: 5433 })))).not.toThrow();
    expect(applying(stage.state, define(wanted))).toThrow('SERVICE_RUNNING');
    expect(PROBLEMS.SERVICE_RUNNING.remedy).toContain('`holdfast stop GROUP`');
    expect(applying(stage.stop().state, define(wanted))).not.toThrow();
  },
);
