/** Plays `devices-runner.ts` under QEMU. Only an ordinary kernel has both bonds and all families of nftables. */
import type { ClauseReport } from '../../contract/report-line.ts';
import { repositoryRoot } from '../kernel/index.ts';
import type { Scenario } from '../scenario.ts';

const STACKS = ['bond', 'bond+vlan', 'bond+bridge', 'bridge'];
const RUNNER = `${repositoryRoot}/test/tools/contract/devices-runner.ts`;
const LIMIT_MS = 1_200_000;

export const networkDevices: Scenario = {
  name: 'network-devices',
  about: 'floating addresses on a bond that changes its port, on a VLAN and on a bridge',
  lab: { nodes: 1, systemd: true, qemu: true, memoryMb: 768 },
  parts: STACKS,
  async run({ lab, report, only = STACKS }) {
    // The guest has no Node, so it runs the host's.
    const output = await lab.guest(1).ok(
      `set -e; modprobe -a bonding 8021q bridge macvlan veth nf_tables
      for place in /proc /sys /dev; do mount --bind $place /media/host$place; done
      chroot /media/host unshare --net --mount ${process.execPath} ${RUNNER} ${only.join(' ')}`,
      LIMIT_MS,
    );
    for (const line of output.split('\n').filter((one) => one.startsWith('{'))) {
      const { name, error } = JSON.parse(line) as ClauseReport;
      report.check(name, error === null, error ?? undefined);
    }
    return report.done();
  },
};
