/**
 * Serves floating addresses on stacks of devices: `node devices-runner.ts bond+vlan bridge …`, in new network and mount
 * namespaces. A stack lists its layers from the bottom. Its cables lead to a switch in the machine `client`.
 */
import { createServer } from 'node:net';
import { link } from '../../../src/linux/network/network.ts';
import { derivedMac } from '../../../src/resources/network/virtual-mac/agent.ts';
import { addMachines, sh } from '../../resources/support/machines.ts';
import {
  ALL,
  clientReaches,
  groupOn,
  letLeaseEnd,
  numberDevices,
  OWN,
  PLAIN,
  PORT,
  renew,
} from '../../resources/support/served-addresses.ts';
import { until } from '../until.ts';
import { reporting } from './report-line.ts';

/** The announcements after a start or a change end within this time. They would hide a missing one. */
const BURST_MS = 8_000;
const SLOWLY = { intervalMs: 300 };

/** The commands of `ip` that put a layer on the device `below`. */
const LAYERS: Readonly<Record<string, (below: string) => string>> = {
  bond: () => `link add bond0 up type bond mode active-backup miimon 100
    link set port0 master bond0
    link set port1 master bond0`,
  vlan: (below) => `link add vlan0 link ${below} type vlan id 7`,
  bridge: (below) => `link add bridge0 type bridge\nlink set ${below} master bridge0`,
};

const ip = (options: string, lines: readonly string[]) =>
  sh(`echo '${lines.join('\n')}' | ip ${options} -batch -`);

async function play(layers: readonly string[]): Promise<void> {
  const report = (what: string, act: () => Promise<void>) => reporting()(`${layers}: ${what}`, act);
  const devices = ['port0', ...layers.map((layer) => `${layer}0`)];
  const [top = '', client] = [devices.at(-1), layers.includes('vlan') ? 'tagged' : 'switch'];
  ip('', [
    ...[0, 1].map((n) => `link add port${n} type veth peer name wire${n} netns client`),
    ...layers.map((layer, at) => LAYERS[layer]?.(devices[at] ?? '') ?? ''),
    ...devices.map((device) => `link set ${device} up`),
  ]);
  ip('-n client', [
    'link add switch up address 02:00:00:00:00:01 type bridge',
    ...[0, 1].map((n) => `link set wire${n} up master switch`),
    client === 'tagged' ? 'link add tagged up link switch type vlan id 7' : '',
  ]);
  numberDevices({ own: top, client });
  await until(async () => (await link(top)).carrier);
  const { context, act } = groupOn(top);
  let announcedMs = 0;

  /** The client sends nothing until `hasLearnt` holds. So only an announcement can have taught it. */
  const change = async (script: string, hasLearnt: () => boolean) => {
    await until(() => performance.now() > announcedMs + BURST_MS, SLOWLY);
    sh(script);
    await until(hasLearnt, SLOWLY);
    announcedMs = performance.now();
    await clientReaches([OWN, ...ALL]);
    await act('monitor');
  };

  await report('the addresses answer', async () => {
    await act('preflight');
    await renew();
    await act('start');
    announcedMs = performance.now();
    await clientReaches([OWN, ...ALL]);
  });
  await report('they fall silent with the lease', async () => {
    await letLeaseEnd();
    await clientReaches([OWN]).finally(renew);
  });
  if (layers.includes('bond')) {
    const macs = [(await link(top)).mac, derivedMac('mac', context)];
    const [old, next] = sh('ip -d link show bond0').includes('active_slave port0')
      ? [0, 1]
      : [1, 0];
    const areOn = (wire: number) => () => {
      const learnt = sh(`bridge -n client fdb show dev wire${wire}`);
      return macs.every((mac) => learnt.includes(mac));
    };
    await report('they follow the active port', () =>
      change(`ip link set bond0 type bond active_slave port${next}`, areOn(next)),
    );
    await report('they survive the loss of its cable', () =>
      change(`ip -n client link set wire${next} down`, areOn(old)),
    );
  } else {
    const mac = '02:00:00:00:00:02';
    // The kernel does not announce the machine's own address.
    const script = `ip link set ${top} address ${mac}; ip -n client neigh flush to ${OWN}`;
    await report('they follow a new MAC address', () =>
      change(script, () =>
        PLAIN.every((address) => sh(`ip -n client neigh show ${address}`).includes(mac)),
      ),
    );
  }
  await act('stop');
  ip(
    '',
    [...devices.toReversed(), 'port1'].map((device) => `link del ${device}`),
  );
  sh('ip -n client link del switch');
}

addMachines('client');
createServer((socket) => socket.destroy()).listen(PORT);
for (const stack of process.argv.slice(2)) await play(stack.split('+'));
process.exit(0);
