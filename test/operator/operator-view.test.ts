/** The commands that the operations submit, and what a large one costs the process that has heartbeats to send. */
import { expect, it, vi } from 'vitest';
import type { Command } from '../../src/cluster/command.ts';
import { DEFAULT_POLICY } from '../../src/cluster/policy.ts';
import { deriveTimeouts } from '../../src/cluster/timing.ts';
import type { Runtime } from '../../src/daemon/runtime.ts';
import { SLICE } from '../../src/operator/in-slices.ts';
import { createOperatorView, type OperatorViewOptions } from '../../src/operator/operator-view.ts';
import { definition, serving } from '../cluster/a-cluster.ts';
import { aNode } from '../daemon/a-node.ts';

it('a difference of many groups is worked out in turns, and the last of them can refuse all', async () => {
  const after = vi.fn(async () => undefined);
  const command = vi.fn(async () => undefined);
  const driver = aNode({ replica: { state: serving } });
  const runtime = { driver, world: { clock: { after } }, submit: command } as unknown as Runtime;
  const view = createOperatorView(runtime, {} as OperatorViewOptions);
  const groups = Array.from({ length: 4 * SLICE }, (_, i) => definition(`g${i}`));
  const wanted = { gone: [], capacities: {}, prune: false, yes: false };
  const { data } = await view.apply({ ...wanted, groups, dryRun: true }, 'ada');
  expect(data.changes).toHaveLength(groups.length);
  // Three pauses while the changes are tried, and three while the revisions are computed.
  expect(after).toHaveBeenCalledTimes(6);

  // A group cannot start after itself.
  const bad = { ...definition('bad'), policy: { ...DEFAULT_POLICY, after: ['bad'] } };
  const refused = view.apply({ ...wanted, groups: [...groups, bad], dryRun: false }, 'ada');
  await expect(refused).rejects.toMatchObject({ context: { name: 'bad' } });
  expect(command).not.toHaveBeenCalled();
});

it.each([
  [300, 10],
  [6_000, 256],
])('with a lease of %i ms, %i new groups are committed at once', async (leaseMs, expected) => {
  let [open, most] = [0, 0];
  const submit = async () => {
    most = Math.max(most, ++open);
    await Promise.resolve();
    open -= 1;
    return { ok: true };
  };
  const timeouts = deriveTimeouts({ detectionMs: 100, leaseMs });
  const driver = aNode({ replica: { state: serving }, config: { timeouts } });
  const world = { clock: { after: async () => undefined } };
  const runtime = { driver, world, submit } as unknown as Runtime;
  const groups = Array.from({ length: 260 }, (_, i) => ({ ...definition(`g${i}`), resources: [] }));
  const wanted = { groups, gone: [], capacities: {}, prune: false, yes: false, dryRun: false };
  await createOperatorView(runtime, {} as OperatorViewOptions).apply(wanted, 'ada');
  expect(most).toBe(expected);
});

it('a refusal does not repeat its code among its facts', async () => {
  const driver = aNode({ replica: { state: serving } });
  const runtime = { driver, confirmRead: async () => true } as unknown as Runtime;
  const view = createOperatorView(runtime, {} as OperatorViewOptions);
  await expect(view.stopGroup({ group: 'nothing' }, 'ada')).rejects.toHaveProperty(
    'message',
    expect.stringMatching(/^UNKNOWN_GROUP: .* \(group=nothing, detail=group nothing\)$/),
  );
});

it('each kind of cleanup forgets the failures of its own subject', async () => {
  const submit = vi.fn(async (_command: Command) => ({ ok: true }));
  const runtime = { driver: aNode({ replica: { state: serving } }), submit } as unknown as Runtime;
  const view = createOperatorView(runtime, {} as OperatorViewOptions);
  await view.cleanupGroup({ group: 'web' }, 'ada');
  await view.acceptLateWrites({ group: 'web' }, 'ada');
  await view.cleanupNode({ node: 'n1' }, 'ada');
  const forget = { kind: 'forget-failures', throughEpoch: serving.lastEpoch, by: 'ada' };
  expect(submit.mock.calls.map(([command]) => command)).toEqual([
    { ...forget, subject: { kind: 'group', group: 'web' } },
    { ...forget, subject: { kind: 'late-writes', group: 'web' } },
    { ...forget, subject: { kind: 'node', node: 'n1' } },
  ]);
});
