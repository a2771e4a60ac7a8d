/** Two or three nodes compare a group's files, without a mesh between them. */
import { expect, it } from 'vitest';
import { FILES_LEVEL } from '../../../../src/cluster/level.ts';
import type { ClusterState, GroupState } from '../../../../src/cluster/state.ts';
import { FileComparison } from '../../../../src/daemon/owner/io/file-comparison.ts';
import { assertDefined } from '../../../../src/lib/assert.ts';
import { type Question, questionSchema, replySchema } from '../../../../src/mesh/question.ts';
import { founded, group, resource } from '../../../cluster/a-cluster.ts';
import { VirtualClock } from '../../../tools/simulation/virtual-clock.ts';
import { aNode } from '../../a-node.ts';

const web = group(founded);
const definition = {
  ...web.definition,
  resources: [{ ...resource('app', 'steps'), files: ['/e'] }],
};

function aCluster(level = FILES_LEVEL) {
  const clock = new VirtualClock();
  const replica: { state: ClusterState } = { state: founded };
  const files: Record<string, Record<string, string>> = { n1: {}, n2: {}, n3: {} };
  const wire: unknown[] = [];
  const dead = new Set<string>();
  let secrets = 0;
  const nodeNamed = (node: string): FileComparison =>
    new FileComparison({
      clock,
      node: {
        ...aNode({ config: { node } }),
        replica: Object.assign(replica, { appliedIndex: 0 }),
      },
      agents: new Map(),
      dataRecords: () => undefined,
      post: () => {},
      secret: () => `version ${++secrets}`,
      fingerprints: () => ({
        read: async () => ({
          files: Object.entries(files[node] ?? {}).map(([path, digest]) => ({ path, digest })),
          unread: null,
        }),
      }),
      async ask(to: string, question: Question) {
        if (dead.has(to)) throw new Error('no answer in time');
        const reply = await nodes[to]?.answer(questionSchema.parse(question) as never);
        wire.push(question, reply);
        return replySchema.parse(reply);
      },
    } as unknown as ConstructorParameters<typeof FileComparison>[0]);
  const nodes = Object.fromEntries(Object.keys(files).map((node) => [node, nodeNamed(node)]));
  const set = (change: Partial<GroupState>) => {
    replica.state = { ...founded, level, groups: { web: { ...web, definition, ...change } } };
  };
  set({ owner: 'n1', phase: 'serving', servedEpoch: 1 });
  const verdictOf = async (node: string) => {
    const comparison = assertDefined(nodes[node], node);
    await comparison.answer({ kind: 'compare-files', group: 'web' });
    return comparison.verdictOn('web').detail;
  };
  return { clock, files, wire, dead, nodes, set, verdictOf };
}

const many = (count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`/e/${100 + at}`, 'the-digest']));

it('a difference on a later page is found, and no digest is sent', async () => {
  const { files, wire, verdictOf } = aCluster();
  Object.assign(files, { n1: many(20), n2: many(20), n3: { ...many(20), '/e/118': 'other' } });
  expect(await verdictOf('n2')).toBe('');
  expect(await verdictOf('n3')).toBe('/e/118 differs from the one on n1');
  expect(JSON.stringify(wire)).not.toMatch(/the-digest|other/);
});

it('a regular look asks only for the version, and sees an edit on the owner', async () => {
  const { clock, files, wire, nodes, verdictOf } = aCluster();
  Object.assign(files, { n1: many(1), n2: many(1) });
  await verdictOf('n2');
  const look = async (afterMs: number) => {
    await clock.advance(afterMs);
    wire.length = 0;
    nodes['n2']?.look('web');
    await clock.advance(1);
    return wire.length / 2;
  };
  expect([await look(0), await look(2_000), await look(4_000)]).toEqual([1, 0, 1]);
  files['n1'] = many(2);
  expect(await look(6_000)).toBe(2);
  expect(nodes['n2']?.verdictOn('web').detail).toBe('/e/101 is missing, but n1 has it');
});

it("a verdict outlasts the owner, and ends when the standby's files change", async () => {
  const { files, dead, set, verdictOf } = aCluster();
  Object.assign(files, { n1: many(1), n2: { '/e/100': 'old' } });
  await verdictOf('n2');
  dead.add('n1');
  set({ owner: null, phase: 'unowned', servedEpoch: 1 });
  expect(await verdictOf('n2')).toBe('/e/100 differs from the one on n1');
  files['n2'] = many(1);
  expect(await verdictOf('n2')).toBe('');
});

it('a node becomes the reference only when it has served', async () => {
  const { files, set, verdictOf } = aCluster();
  Object.assign(files, { n1: many(1), n2: { '/e/100': 'old' }, n3: many(1) });
  await verdictOf('n3');
  set({ owner: 'n2', phase: 'taking-over', servedEpoch: 1 });
  expect(await verdictOf('n3')).toBe('');
  set({ owner: 'n2', phase: 'serving', servedEpoch: 2 });
  expect(await verdictOf('n3')).toBe('/e/100 differs from the one on n2');
  set({ owner: null, phase: 'unowned', servedEpoch: 3 });
  expect(await verdictOf('n3')).toBe('');
});

it('nobody is asked while a member may run an older release', async () => {
  const { files, wire, verdictOf } = aCluster(FILES_LEVEL - 1);
  files['n1'] = many(1);
  expect([await verdictOf('n2'), wire]).toEqual(['', []]);
});
