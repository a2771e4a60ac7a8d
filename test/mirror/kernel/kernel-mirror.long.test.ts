/** The contract of `MirrorPort` on a real kernel. `guest-checks.ts` runs the checks. */
import { afterAll, expect, it } from 'vitest';
import { KernelLab } from '../../tools/lab/kernel/index.ts';

const lab = new KernelLab();
afterAll(() => lab.down());

it('the kernel holds, copies and refuses as the port says', { timeout: 600_000 }, async () => {
  await lab.up({ nodes: 1, needs: { 'qemu-nbd': 'qemu-utils', dmsetup: 'dmsetup' } });
  const checks = `node ${import.meta.dirname}/guest-checks.ts > /tmp/checks.out 2>&1`;
  await lab
    .guest(1)
    .exec(`${checks} & while kill -0 $! && [ $((n += 1)) -lt 900 ]; do sleep 0.1; done`, 180_000);
  const output = await lab.guest(1).ok('cat /tmp/checks.out');
  expect(output, `${output}${await lab.guest(1).ok('dmesg | tail -n 30')}`).toMatch(
    /all checks hold\n$/,
  );
});
