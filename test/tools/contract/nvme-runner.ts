/**
 * Runs the contract of `FenceDevice` on Linux' NVMe target. The kernel joins all connections of a machine into one
 * disk, so this needs two guests. `nvme-runner.ts DEVICE` lends its disk, and `nvme-runner.ts DEVICE LENDER` reports.
 */
import { execSync } from 'node:child_process';
import { connect, createServer } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { deserialize, serialize } from 'node:v8';
import { openFenceDevice } from '../../../src/fencing/devices/choose.ts';
import type { PrCommand } from '../../../src/fencing/fence-device.ts';
import { blank, FENCE_DEVICE_CONTRACT, type FenceLab, NVMET_LACKS } from './fence-device.ts';
import { reporting } from './report-line.ts';
import { writeBlock } from './write-block.ts';

const PORT = 7798;
const [device = '', lender] = process.argv.slice(2);
const disk = await openFenceDevice({ device, initiator: '' });
const { signal } = new AbortController();

const CALLS = {
  identity: () => disk.identity(signal),
  paths: () => disk.paths(),
  execute: (command: PrCommand) => disk.execute(command, signal),
  capabilities: () => disk.capabilities(signal),
  probe: () => disk.probe(signal),
  write: () => writeBlock(device),
};
type Call = keyof typeof CALLS;

const CUT = 'tc qdisc add dev eth0 root netem loss 100%';
const MEND = 'tc qdisc del dev eth0 root';
const reach = (state: string) =>
  `until grep -q ${state} /sys/class/nvme/*/state; do sleep 0.2; done`;
/** The begin and the end of each fault. A loss outlasts the keep-alive timeout. */
const FAULTS = {
  pause: [CUT, MEND],
  loss: [`${CUT}; ${reach('connecting')}`, `${MEND}; ${reach('live')}`],
} as const;

function lend(): void {
  createServer({ allowHalfOpen: true }, async (socket) => {
    const question = await buffer(socket.iterator({ destroyOnReturn: false }));
    const [call, command] = deserialize(question) as [Call, PrCommand];
    socket.end(serialize(await CALLS[call](command)));
  }).listen(PORT, () => console.log('listening'));
}

async function check(host: string): Promise<void> {
  const far = async (call: Call, command?: PrCommand) =>
    deserialize(await buffer(connect(PORT, host).end(serialize([call, command]))));
  const shell = async (line: string) => void execSync(line, { stdio: 'pipe', timeout: 60_000 });
  const lab: FenceLab = {
    a: disk,
    b: {
      identity: () => far('identity'),
      paths: () => far('paths'),
      execute: (command) => far('execute', command),
      capabilities: () => far('capabilities'),
      probe: () => far('probe'),
    },
    write: (who) => (who === 'a' ? CALLS.write() : far('write')),
    strike: async (fault) => {
      const [begin, end] = FAULTS[fault];
      await shell(begin);
      return () => shell(end);
    },
    patienceMs: 2_600,
    lacks: NVMET_LACKS,
  };
  const clause = reporting();
  for (const { name, run } of FENCE_DEVICE_CONTRACT) {
    await clause(name, () => run(lab));
    await blank(lab);
  }
  await disk.close();
}

if (lender === undefined) lend();
else await check(lender);
