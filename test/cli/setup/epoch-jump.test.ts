/** The jump without a disk that answers. The tests `recover` and `restore` in `test/e2e` have disks with keys. */
import { expect, it } from 'vitest';
import { EPOCH_MARGIN, planEpochJump } from '../../../src/cli/setup/epoch-jump.ts';
import { LIMITS } from '../../../src/lib/limits.ts';
import { founded } from '../../cluster/a-cluster.ts';

const plan = () => planEpochJump(founded, { clusterId: 'lab', node: 'n1' });

it('passes a thousand starts of every group, and names the disk that it could not read', async () => {
  const { epochJump, unread } = await plan();
  expect(epochJump).toBeGreaterThan(1_000 * LIMITS.groups.most);
  expect(epochJump).toBeLessThan(2 * EPOCH_MARGIN);
  expect(unread).toEqual(['web/disk']);
});

it('differs between recoveries from one state', async () => {
  const jumps = await Promise.all([plan(), plan(), plan()]);
  expect(new Set(jumps.map(({ epochJump }) => epochJump)).size).toBeGreaterThan(1);
});
