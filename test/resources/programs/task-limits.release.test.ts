/** The limits on the processes of applications, in a guest kernel: `support/task-limits-runner.ts` has the checks. */
import { afterAll, expect, it } from 'vitest';
import { KernelLab, repositoryRoot } from '../../tools/lab/kernel/index.ts';

const RUNNER = `${repositoryRoot}/test/resources/support/task-limits-runner.ts`;
const UNIT = '/sys/fs/cgroup/system.slice/holdfast.service';
const PATIENCE_MS = 300_000;

const lab = new KernelLab();
afterAll(() => lab.down());

it('no application uses up the tasks of the daemon', { timeout: PATIENCE_MS }, async () => {
  await lab.up({ nodes: 1, luns: 1, lunSizeMb: 64, memoryMb: 1024 });
  const output = await lab.guest(1).ok(
    `set -e; mount -t cgroup2 none /sys/fs/cgroup; mkdir -p ${UNIT}
     echo 400 > /proc/sys/kernel/threads-max
     sh -c 'echo $$ > ${UNIT}/cgroup.procs; exec node ${RUNNER}'`,
    PATIENCE_MS,
  );
  expect(output).toContain('all checks hold');
});
