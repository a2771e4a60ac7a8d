/** The contract of the port on a real kernel and a real target, without a daemon. */
import { expect, it, onTestFinished } from 'vitest';
import { openLab } from '../../tools/lab/open-lab.ts';
import { installUser } from '../../tools/lab/volume/user.ts';

it('GFS2 keeps the contract of a volume port', async () => {
  const lab = await openLab('kernel', { nodes: 1, luns: 2 });
  onTestFinished(() => lab.down());
  await installUser(lab, console.error);
  const { identity } = await lab.diskParameters(0);
  const { status, output } = await lab.guest(1).exec(
    `mkfs.gfs2 -q -O -K -p lock_dlm -t lab:data -j 1 -J 8 /dev/lab/lun0 &&
     node $HOLDFAST_ROOT/test/tools/contract/volume-port-runner.ts ${identity} || { dmesg | tail -n 60; false; }`,
    240_000,
  );
  expect(status, output).toBe(0);
  expect(output.match(/^ok /gm)).toHaveLength(7);
});
