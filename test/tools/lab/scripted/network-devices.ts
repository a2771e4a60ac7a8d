/** Plays `devices-runner.ts` under QEMU. Only an ordinary kernel has both bonds and all families of nftables. */
import { realpathSync } from 'node:fs';
import type { ClauseReport } from '../../contract/report-line.ts';
import { repositoryRoot } from '../kernel/index.ts';
import type { Scenario } from '../scenario.ts';

const STACKS = ['bond', 'bond+vlan', 'bond+bridge', 'bridge'];
const RUNNER = `${repositoryRoot}/test/tools/contract/devices-runner.ts`;
const LIBRARIES = '/usr/lib/x86_64-linux-gnu';
const LIMIT_MS = 1_200_000;

export const networkDevices: Scenario = {
  name: 'network-devices',
  about: 'floating addresses on a bond that changes its port, on a VLAN and on a bridge',
  lab: { nodes: 1, systemd: true, qemu: true, memoryMb: 768 },
  parts: STACKS,
  async run({ lab, report, only = STACKS }) {
    const modules = realpathSync(`${repositoryRoot}/node_modules`);
    // The guest borrows Node and nftables from the host, which has the same release.
    const output = await lab.guest(1).ok(
      `for tree in ${repositoryRoot} ${modules}; do mkdir -p $tree; mount-from-host ro $tree $tree; done
      cp /media/host${process.execPath} /usr/local/bin/node
      for name in atomic nftables nftnl jansson; do cp -a /media/host${LIBRARIES}/lib$name.so.* ${LIBRARIES}; done
      unshare --net --mount node ${RUNNER} ${only.join(' ')}`,
      LIMIT_MS,
    );
    for (const line of output.split('\n').filter((text) => text.startsWith('{'))) {
      const { name, error } = JSON.parse(line) as ClauseReport;
      report.check(name, error === null, error ?? undefined);
    }
    return report.done();
  },
};
