/** What `doctor` finds on a node with a leg. */
import { expect, it } from 'vitest';
import { examineMirrors, type LegMachine } from '../../../src/cli/doctor/mirrors.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import { group } from '../../cluster/a-cluster.ts';
import { BLANK, MirrorStage } from '../../operator/status/a-mirror.ts';

async function examine(stage: MirrorStage, node: string, changes: Partial<LegMachine> = {}) {
  const defined = { clusterId: 'lab', node, groups: [group(stage.state, 'shop').definition] };
  const findings = await examineMirrors(defined, stage.state, {
    isRoot: () => true,
    whatIsMissing: async () => null,
    readDisk: async (device) => stage.disk(`${node} ${device}`),
    ...changes,
  });
  return findings.flatMap(({ level, text }) => (level === 'good' ? [] : `${level}: ${text}`));
}

it('finds nothing on a sound leg, and asks nothing of a node without one', async () => {
  const stage = await new MirrorStage().pair();
  expect(await examine(stage, 'n1')).toEqual([]);
  expect(await examine(stage, 'n3', { whatIsMissing: async () => 'qemu-nbd' })).toEqual([]);
});

it('warns of a mirror that is not created', async () => {
  expect(await examine(new MirrorStage(), 'n1')).toEqual([
    expect.stringMatching(/^warning.*empty/),
  ]);
});

it('names a missing program, and a disk that is new, swapped or gone', async () => {
  const stage = await new MirrorStage().pair();
  const gone = new HoldfastError('MIRROR_LEG_UNREADABLE', { detail: 'ENOENT' });
  const cases: readonly (readonly [Partial<LegMachine>, string])[] = [
    [{ whatIsMissing: async () => 'qemu-nbd' }, 'failure: a mirror needs qemu-nbd'],
    [{ readDisk: async () => BLANK }, 'failure: shop/mirror: /dev/vdb has no label'],
    [
      { readDisk: async () => stage.disk('n2 /dev/vdb') },
      'failure: shop/mirror: /dev/vdb is the leg of n2',
    ],
    [{ readDisk: () => Promise.reject(gone) }, 'failure: shop/mirror: ENOENT'],
    [{ isRoot: () => false }, 'unknown: the legs are not checked'],
  ];
  for (const [changes, finding] of cases)
    expect(await examine(stage, 'n1', changes)).toEqual([finding]);
});
