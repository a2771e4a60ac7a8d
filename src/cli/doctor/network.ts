/** Checks the interconnects of this node, the ports of all members, the metrics port and the ARP settings. */

import { readdir, realpath } from 'node:fs/promises';
import { networkInterfaces } from 'node:os';
import { basename } from 'node:path';
import { HoldfastError } from '../../lib/error.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import { connectError, type Endpoint } from '../../linux/network/endpoint.ts';
import { resolveHost } from '../../linux/network/name-lookup.ts';
import { refuseLoopbackNames } from '../../linux/network/own-name.ts';
import { run } from '../../linux/process/run.ts';
import { mtuMismatches } from '../../operator/api/alerts.ts';
import type { ClusterStatus } from '../../operator/api/operator.ts';
import { parseEndpoint } from '../../resources/values.ts';
import { type Finding, type Findings, findingsOf } from './finding.ts';
import { kernelText } from './machine.ts';

type Addresses = Readonly<Record<string, string>>;
export type InterconnectFacts = Awaited<ReturnType<typeof interconnectFacts>>[number];
type PortFacts = Awaited<ReturnType<typeof portFacts>>[number];
type PortOutcome = 'accepted' | 'refused' | 'silent' | 'unreachable';
type MetricsFacts = { address: string; outcome: 'answered' | 'foreign' | 'silent' };

const SYS_NET = '/sys/class/net';
const LLDP_LIMIT_MS = 3_000;
const CONNECT_LIMIT_MS = 1_500;

/** A name that leads to loopback is the only finding, because all other checks would name a wrong cause. */
export async function examineNetwork(
  members: readonly { node: string; addresses: Addresses }[],
  self: string | undefined,
): Promise<Findings> {
  const own = members.find(({ node }) => node === self)?.addresses;
  const peers = members.filter(({ node }) => node !== self);
  try {
    await refuseLoopbackNames(own ?? {}, peers);
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    const { interconnect, detail } = error.context;
    const { cause, remedy } = PROBLEMS[error.code];
    return [failure(`${interconnect}: ${cause}: ${detail}`, remedy)];
  }
  return [
    ...(own === undefined ? [] : checkInterconnects(await interconnectFacts(own))),
    ...checkPorts(await portFacts(members)),
  ];
}

export async function interconnectFacts(own: Addresses) {
  const switches = await switchesByDevice();
  return await Promise.all(
    Object.entries(own).map(async ([interconnect, address]) => {
      const host = parseEndpoint(address)?.host ?? '';
      const found = localDevice((await resolveHost(host)) ?? host);
      const nics = found === null ? [] : await nicsOf(found.device);
      const slots = await Promise.all(nics.map(slotOf));
      const carrier =
        found === null ? null : await kernelText(`${SYS_NET}/${found.device}/carrier`);
      return {
        interconnect,
        address: host,
        device: found?.device ?? null,
        subnet: found?.subnet ?? null,
        loopback: found?.loopback ?? false,
        carrier: carrier === null ? null : carrier === '1',
        nics,
        slots: slots.filter((slot) => slot !== null),
        switches: nics.flatMap((nic) => switches.get(nic) ?? []),
      };
    }),
  );
}

/** The device that has the address. All of 127.0.0.0/8 is local, although no device lists it. */
function localDevice(host: string) {
  if (/^127\./.test(host)) return { device: 'lo', subnet: '127.0.0.0/8', loopback: true };
  for (const [device, addresses] of Object.entries(networkInterfaces())) {
    const found = addresses?.find(({ address }) => address === host);
    if (found !== undefined) {
      return { device, subnet: subnetOf(found.cidr), loopback: found.internal };
    }
  }
  return null;
}

/** `10.1.0.7/24` lies in `10.1.0.0/24`; IPv6 is compared by its first 64 bits. */
export function subnetOf(cidr: string | null): string | null {
  const [address = '', length = ''] = (cidr ?? '').split('/');
  if (address === '') return null;
  if (address.includes(':')) {
    const [head = ''] = new URL(`http://[${address}]/`).hostname.slice(1).split('::');
    return `${head.split(':').slice(0, 4).join(':')}::/64`;
  }
  const bits = address.split('.').reduce((sum, part) => sum * 256 + Number(part), 0);
  const size = 2 ** (32 - Number(length));
  const first = Math.floor(bits / size) * size;
  const octets = [24, 16, 8, 0].map((shift) => Math.floor(first / 2 ** shift) % 256);
  return `${octets.join('.')}/${length}`;
}

const MOST_LAYERS = 8;

/** The physical ports below a VLAN, a bond or a bridge. */
async function nicsOf(device: string, depth = 0): Promise<readonly string[]> {
  const names = await readdir(`${SYS_NET}/${device}`).catch(() => []);
  const lower = names.filter((name) => name.startsWith('lower_')).map((name) => name.slice(6));
  if (lower.length === 0 || depth >= MOST_LAYERS) return [device];
  const below = await Promise.all(lower.map((lowerDevice) => nicsOf(lowerDevice, depth + 1)));
  return [...new Set(below.flat())];
}

/** `0000:03:00.1` sits in slot `0000:03:00`; null: not a PCI device. */
async function slotOf(device: string): Promise<string | null> {
  const path = await realpath(`${SYS_NET}/${device}/device`).catch(() => '');
  const match = /^([0-9a-f]{4}:[0-9a-f]{2}:[0-9a-f]{2})\.\d$/.exec(basename(path));
  return match?.[1] ?? null;
}

/** The chassis ids of the switches that lldpd has heard, for each device. */
async function switchesByDevice(): Promise<ReadonlyMap<string, readonly string[]>> {
  try {
    const argv = ['lldpctl', '-f', 'keyvalue'];
    const { stdout } = await run(argv, { timeoutMs: LLDP_LIMIT_MS });
    return parseLldp(stdout);
  } catch {
    // Without lldpd, the check reports the switches as unknown.
    return new Map();
  }
}

/** `lldp.eth0.chassis.mac=00:11:…`, a line each. */
export function parseLldp(text: string): ReadonlyMap<string, readonly string[]> {
  const lines = text.matchAll(/^lldp\.([^.=]+)\.chassis\.(?:mac|local|ip)=(.+)$/gm);
  const switches = new Map<string, string[]>();
  for (const [, device = '', chassis = ''] of lines) {
    switches.set(device, [...(switches.get(device) ?? []), chassis]);
  }
  return switches;
}

/** Tries every port of every member, including this node. */
export async function portFacts(members: readonly { node: string; addresses: Addresses }[]) {
  const all = members.flatMap(({ node, addresses }) =>
    Object.entries(addresses).map(([interconnect, address]) => ({ node, interconnect, address })),
  );
  return await Promise.all(
    all.map(async (port) => ({ ...port, outcome: await knock(port.address) })),
  );
}

/** Reads the metrics as Prometheus does. The kernel sends a request for 0.0.0.0 to the loopback. */
export async function metricsFacts({ host, port }: Endpoint, node: string): Promise<MetricsFacts> {
  const address = `${host.includes(':') ? `[${host}]` : host}:${port}`;
  const signal = AbortSignal.timeout(CONNECT_LIMIT_MS);
  const text = await fetch(`http://${address}/metrics`, { signal }).then(
    (response) => response.text(),
    () => null,
  );
  if (text === null) return { address, outcome: 'silent' };
  const build = text.split('\n').find((line) => line.startsWith('holdfast_build_info{'));
  const own = build?.includes(`node="${node}"`) === true;
  return { address, outcome: own ? 'answered' : 'foreign' };
}

/** Connects and closes at once. A daemon ignores such a connection. */
async function knock(address: string): Promise<PortOutcome> {
  const endpoint = parseEndpoint(address);
  if (endpoint === null) return 'unreachable';
  const error = await connectError(endpoint, { timeoutMs: CONNECT_LIMIT_MS });
  if (error === null) return 'accepted';
  if (error.code === 'ACTION_TIMED_OUT') return 'silent';
  return error.code === 'ECONNREFUSED' ? 'refused' : 'unreachable';
}

const { good, unknown, warning, failure } = findingsOf('interconnects');

/**
 * With one interconnect, the nodes cannot tell a dead peer from a dead network. That costs availability, and never
 * safety, so it is a warning. The same goes for two that share a NIC, a subnet or a switch.
 */
export function checkInterconnects(all: readonly InterconnectFacts[]): Findings {
  const lonely = warning(
    'there is only one interconnect: the data are safe, but a fault in that network can move or pause groups',
    'with a second one on a separate network, groups would go on serving; a bond of two NICs also helps',
  );
  const here = all.filter(({ device }) => device !== null);
  const pairs = here.flatMap((a, i) => here.slice(i + 1).map((b) => pair(a, b)));
  return [...(all.length < 2 ? [lonely] : []), ...all.flatMap(single), ...pairs];
}

function single({ interconnect, address, device, carrier, loopback }: InterconnectFacts): Findings {
  if (device === null) {
    const text = `${interconnect}: no network device of this machine has ${address}`;
    return [failure(text, 'give the address to a device, or correct `addresses:` of this member')];
  }
  if (loopback) return [warning(`${interconnect} runs over loopback`, 'use this only for tests')];
  if (carrier !== false) return [];
  return [failure(`${interconnect}: ${device} has no carrier`, 'check the cable and the switch')];
}

/** Reports the most serious thing that two interconnects share. */
function pair(a: InterconnectFacts, b: InterconnectFacts): Finding {
  const names = `${a.interconnect} and ${b.interconnect}`;
  if (a.loopback || b.loopback) {
    return unknown(
      `${names}: loopback has no hardware to compare`,
      'run this on the real machines',
    );
  }
  if (a.device !== null && a.device === b.device) {
    return warning(`${names} share the device ${a.device}: they fail together`, APART);
  }
  const nic = shared(a.nics, b.nics);
  if (nic !== undefined) {
    return warning(`${names} share the port ${nic}: they fail together`, APART);
  }
  if (a.subnet !== null && a.subnet === b.subnet) {
    const text = `${names} are in one subnet, ${a.subnet}: the kernel may send both over one device`;
    return warning(text, 'give each interconnect a subnet of its own');
  }
  const slot = shared(a.slots, b.slots);
  if (slot !== undefined) {
    return warning(`${names} are two ports of one NIC (${slot})`, APART);
  }
  const both = shared(a.switches, b.switches);
  if (both !== undefined) return warning(`${names} end at one switch (${both})`, TWO_SWITCHES);
  if (a.switches.length === 0 || b.switches.length === 0) {
    const text = `${names} use separate devices, but their switches are not known`;
    return unknown(text, 'install lldpd on the nodes, or turn one switch off and watch the status');
  }
  return good(`${names} use separate devices, subnets and switches`);
}

const APART = 'use a separate NIC and cable for each interconnect';
const TWO_SWITCHES = 'connect them to two switches with separate power';

function shared(a: readonly string[], b: readonly string[]): string | undefined {
  return a.find((each) => b.includes(each));
}

/** The daemon has made the trial. */
export function checkMtu(members: ClusterStatus['members']): Findings {
  const { cause, remedy } = PROBLEMS.MTU_MISMATCH;
  return [...mtuMismatches(members).values()].map((text) => warning(`${text}: ${cause}`, remedy));
}

const PORT_FAILURES = {
  refused: ['refuses the connection: no daemon listens', 'start the daemon there; see its log'],
  silent: [
    'does not answer: the host is down, or a firewall drops the packets',
    'allow TCP and UDP on this port in both directions between all members',
  ],
  unreachable: ['cannot be reached from this machine', 'check the routes and the cables'],
} as const;

/** Finds a firewall that blocks one direction or one interconnect, before a failover finds it. */
export function checkPorts(all: readonly PortFacts[]): Findings {
  const { good, unknown, failure } = findingsOf('ports');
  if (all.length === 0) return [unknown('no member is known', 'start the daemon, or use --config')];
  const bad = all.flatMap(({ node, interconnect, address, outcome }) => {
    if (outcome === 'accepted') return [];
    const [text, advice] = PORT_FAILURES[outcome];
    return [failure(`${node} at ${address} (${interconnect}) ${text}`, advice)];
  });
  return bad.length > 0 ? bad : [good(`all ${all.length} ports of the members accept connections`)];
}

/** No failover depends on the metrics, so this check only warns. */
export function checkMetrics({ address, outcome }: MetricsFacts): Findings {
  const { good, warning } = findingsOf('metrics');
  if (outcome === 'answered') return [good(`Prometheus can read the metrics at ${address}`)];
  const start = 'start the daemon; if it runs, its log says why the port is not open';
  if (outcome === 'silent') return [warning(`no program answers at ${address}`, start)];
  const stop = 'stop it (`ss -lntp` names it); the daemon takes the port within ten seconds';
  return [warning(`another program, or another node, answers at ${address}`, stop)];
}

/** With the default `arp_ignore`, Linux answers ARP on every device for each of its addresses. */
export function checkAddresses(facts: { floating: boolean; arpIgnore: number | null }): Findings {
  const { good, warning } = findingsOf('addresses');
  if (!facts.floating) return [];
  if (facts.arpIgnore !== 0) return [good('each device answers ARP only for its own addresses')];
  const harm = 'a parent interface answers for a floating address with its own MAC';
  const advice = 'run `sysctl net.ipv4.conf.all.arp_ignore=1`, and set it in /etc/sysctl.d';
  return [warning(`net.ipv4.conf.all.arp_ignore is 0: ${harm}`, advice)];
}
