/**
 * Lets a client on the owner reach the server where it always has: on the loopback address and at the usual socket.
 * If another server has one of those places, the monitor says so, because a backup job would silently save that one.
 *
 * Neither place may cost the group a start. So the server gets only the addresses that are free, and the usual socket
 * is a link to its own. The service's user makes that link, because that user's settings name its path.
 *
 * A wildcard stands for the loopback addresses. On all addresses, two groups with one port could not share a node.
 */
import { createServer, isIP } from 'node:net';
import { dirname } from 'node:path';
import { textOf } from '../../linux/kernel-files.ts';
import { OK, type Outcome } from '../agent.ts';
import { failed } from '../outcome.ts';
import { pidIn } from '../programs/application/pid-file.ts';
import { canonicalAddress } from '../values.ts';
import type { LocalAccess, Site, WantedPlaces } from './port.ts';
import type { Setup } from './setup.ts';

const LOOPBACK = ['127.0.0.1', '::1'];
const WILDCARDS = ['*', '0.0.0.0', '::', '::*'];
const SOCKET_OF_GROUP = /^\/run\/holdfast\.([^/]+)\/([^/]+)\//;

type Owner = { readonly access: LocalAccess; readonly site: Site; readonly setup: Setup };

/** `remarks` tell of a setting that has no effect. */
export type LocalReport = { readonly finding: Outcome; readonly remarks: readonly string[] };

/** The addresses of the settings, apart from the floating ones. */
function addressesOf({ hosts }: WantedPlaces, { ips }: Site): readonly string[] {
  const addresses = hosts.flatMap((host) => {
    if (host === 'localhost' || WILDCARDS.includes(host)) return LOOPBACK;
    return isIP(host) === 0 ? [] : canonicalAddress(host);
  });
  return [...new Set(addresses)].filter((address) => !ips.includes(address));
}

/** The addresses on which a server that starts now can listen too. */
export async function freeAddresses(wanted: WantedPlaces, site: Site): Promise<readonly string[]> {
  const addresses = addressesOf(wanted, site);
  const areFree = await Promise.all(addresses.map((host) => canListen(host, site.port)));
  return addresses.filter((_, at) => areFree[at]);
}

function canListen(host: string, port: number): Promise<boolean> {
  const server = createServer((client) => client.destroy());
  return new Promise((resolve) => {
    server.once('error', () => resolve(false));
    server.listen({ host, port, ipv6Only: true }, () => server.close(() => resolve(true)));
  });
}

/** Makes the links that are missing, and reports each place at which a client would not reach this server. */
export async function linkSockets(owner: Owner, { sockets }: WantedPlaces): Promise<LocalReport> {
  const reports = [];
  for (const path of sockets) reports.push(await linkSocket(owner, path));
  return joined(reports);
}

async function linkSocket({ access, site, setup }: Owner, path: string): Promise<LocalReport> {
  const own = access.socket(site);
  const { stdout } = await setup.ask('readlink', '-n', '--', path);
  if (path === own || stdout === own) return joined([]);
  const [, group, resource] = SOCKET_OF_GROUP.exec(stdout) ?? [];
  if (group !== undefined && isListening(stdout)) return shadowed(path, `${resource} of ${group}`);
  const directory = access.packageDirectories.find((known) =>
    [known, `/var${known}`].includes(dirname(path)),
  );
  if (directory !== undefined && (await setup.metadata(directory)) === null)
    await setup.asRoot.run('install', '-d', '-o', site.account.name, directory);
  // Only the link of a group that has left is replaced. A real socket may belong to a server in a container.
  const { status, stderr } = await setup.ask('ln', group ? '-sfT' : '-sT', '--', own, path);
  if (status === 0) return joined([]);
  // GNU's ln and that of uutils have different words for a name that is taken.
  if (group === undefined && (await setup.succeeds('stat', '--', path))) {
    const isOwn = await setup.succeeds('test', path, '-ef', own);
    return isOwn ? joined([]) : shadowed(path, 'the socket of another local instance');
  }
  const remark = `it has no socket at ${path}: ${stderr.split(': ').at(-1)?.trim()}`;
  return { finding: OK, remarks: [remark] };
}

function isListening(socket: string): boolean {
  return `${textOf('/proc/net/unix')}\n`.includes(` ${socket}\n`);
}

/** Reports each address of the settings at which a client would not reach this server. */
export async function checkAddresses(
  { site, setup }: Owner,
  wanted: WantedPlaces,
  pidFile: string,
): Promise<LocalReport> {
  const addresses = addressesOf(wanted, site);
  const ignored = wanted.hosts.filter(
    (host) => host !== 'localhost' && (WILDCARDS.includes(host) || isIP(host) === 0),
  );
  const remarks = (wanted.isDefault ? [] : ignored).map(
    (host) =>
      `it does not listen on "${host}", but only on addresses that are floating, loopback or listed`,
  );
  if (addresses.length === 0) return { finding: OK, remarks };
  const [pid, listeners] = await Promise.all([pidIn(pidFile), listenersOn(site.port, setup)]);
  const free = await freeAddresses(wanted, site);
  const reports = addresses.map((address): LocalReport => {
    const place = `${isIP(address) === 6 ? `[${address}]` : address}:${site.port}`;
    const listener = listeners.find((candidate) => candidate.place === place);
    if (listener !== undefined)
      return listener.pids.includes(pid) ? joined([]) : shadowed(place, holderOf(listener.pids));
    const remark = `it has started without ${place}, and listens there after its next start`;
    return { finding: OK, remarks: free.includes(address) ? [remark] : [] };
  });
  return joined([{ finding: OK, remarks }, ...reports]);
}

async function listenersOn(port: number, setup: Setup) {
  const lines = await setup.asRoot.output('ss', '-Hltnp', `sport = :${port}`);
  return lines.split('\n').map((line) => ({
    place: line.split(/\s+/)[3],
    pids: [...line.matchAll(/",pid=(\d+),fd=\d+\)/g)].map(([, pid]) => Number(pid)),
  }));
}

/** The last part of a cgroup names a unit of systemd, or `RESOURCE@GROUP`. */
function holderOf([pid]: readonly number[]): string {
  const cgroup = /^0::.*\/([\w@.-]+)$/m.exec(textOf(`/proc/${pid}/cgroup`))?.[1];
  return `another local instance, process ${pid ?? 'unknown'}${cgroup ? ` of ${cgroup}` : ''}`;
}

function shadowed(place: string, holder: string): LocalReport {
  return {
    finding: failed('SERVICE_SHADOWED', `clients of ${place} reach ${holder}`),
    remarks: [],
  };
}

export function joined(reports: readonly LocalReport[]): LocalReport {
  return {
    finding: reports.find(({ finding }) => finding.status !== 0)?.finding ?? OK,
    remarks: reports.flatMap(({ remarks }) => remarks),
  };
}
