/** Runs `contract/stack-runner.ts` in a guest, because it needs a kernel with the device mapper and a SCSI target. */
import { afterAll, expect, it } from 'vitest';
import type { ClauseReport } from '../../tools/contract/report-line.ts';
import { KernelLab, repositoryRoot } from '../../tools/lab/kernel/index.ts';
import { bundledProgram } from '../../tools/lab/program.ts';
import { provide } from '../../tools/sandbox/packages.ts';

const LIMIT_MS = 1_800_000;
const PACKAGES = {
  lvm: 'lvm2',
  cryptsetup: 'cryptsetup-bin',
  sfdisk: 'fdisk',
  keyctl: 'keyutils',
  udevadm: 'udev',
  'mkfs.btrfs': 'btrfs-progs',
};
/** A pattern that picks some of the scenarios. */
const ONLY = process.env['HOLDFAST_STORIES'] ?? '';

const lab = new KernelLab();
afterAll(() => lab.down());

it('right stacks work, and wrong ones tell their remedy', { timeout: LIMIT_MS }, async () => {
  provide(PACKAGES);
  await lab.up({ nodes: 1, luns: 1, lunSizeMb: 64, memoryMb: 1024 });
  const guest = lab.guest(1);
  // The loop devices play the storage's media. LVM and udev of a node would not see them.
  await guest.ok(`mkdir -p /etc/target/pr
    modprobe -a loop tcm_loop dm-mod dm-crypt xts ecb target_core_iblock
    mount -t configfs none /sys/kernel/config
    echo 'devices { global_filter = ["r|loop|"] }' > /etc/lvm/lvmlocal.conf
    /lib/systemd/systemd-udevd --daemon >/dev/null 2>&1`);
  const runner = `${repositoryRoot}/test/tools/contract/stack-runner.ts ${await bundledProgram()}`;
  // A private session keyring, as systemd gives one to each service.
  const command = `SYSTEMD_IGNORE_CHROOT=1 keyctl session - node ${runner} '${ONLY}'`;
  const lines = (await guest.ok(command, LIMIT_MS))
    .split('\n')
    .filter((line) => line.startsWith('{'));
  const reports = lines.map((line) => JSON.parse(line) as ClauseReport);
  expect(reports.filter(({ error }) => error !== null)).toEqual([]);
  if (ONLY === '') expect(reports.filter(({ name }) => name.startsWith('wrong'))).toHaveLength(18);
});
