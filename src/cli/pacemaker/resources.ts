/**
 * Translates one primitive. Addresses, disks and mounts become Holdfast's own types, because only those are fenced
 * and tied to the lease. Any other OCF agent runs as it is.
 */

import { posix } from 'node:path';
import { whyNeverTwice } from '../../config/optional.ts';
import { assertDefined } from '../../lib/assert.ts';
import { mapValues } from '../../lib/map.ts';
import { isWithin } from '../../linux/mounts.ts';
import { isLoopback } from '../../resources/values.ts';
import { isFalse, type Primitive } from './cib.ts';
import type { LegNodes, Mirrors } from './drbd.ts';
import { duration, millisOf } from './durations.ts';
import type { Values } from './element.ts';
import { translatePostgres } from './postgres.ts';
import { isBlockMount, stackOf, volumeGroup } from './stack.ts';
import { isDrbd, isReplicatedPostgres, typeOf } from './unsupported.ts';
import { Blank, nameFor, type WrittenResource } from './written.ts';

export type Translation = {
  /** The resource that stands for the primitive. */
  readonly resource: WrittenResource;
  /** Its disks and volume groups. Several primitives may yield the same ones. */
  readonly beneath: readonly WrittenResource[];
  /** Names of the parameters that it leaves out. */
  readonly dropped: readonly string[];
  /** The operations whose timeout and interval it keeps. Holdfast's own types keep none. */
  readonly timed: readonly Values[];
  /** What the operator must know about it. */
  readonly remark?: string | undefined;
};

/** What the primitives of one failover group share. */
export type Surroundings = {
  /** The network device for addresses that name none. */
  readonly device: string | undefined;
  readonly unit: readonly Primitive[];
  /** The primitives that become floating addresses. */
  readonly addresses: readonly Primitive[];
  readonly mirrors: Mirrors;
  readonly legNodes: LegNodes;
};

/** No client reaches a loopback address, so it needs no lease, and its agent runs as it is. */
export const isFloatingAddress = ({ agent, parameters }: Primitive): boolean =>
  /^ocf:heartbeat:IP(addr2?|v6addr)$/.test(agent) &&
  !isLoopback(parameters['ip'] ?? parameters['ipv6addr'] ?? '');

export function translatePrimitive(primitive: Primitive, around: Surroundings): Translation {
  const translated = translateAgent(primitive, around);
  if (!isFalse(primitive.meta['critical'])) return translated;
  const { type, agent } = translated.resource;
  const why = whyNeverTwice(String(type), agent);
  if (why !== null) return { ...translated, dropped: [...translated.dropped, 'critical'] };
  return { ...translated, resource: { ...translated.resource, critical: false } };
}

function translateAgent(primitive: Primitive, around: Surroundings): Translation {
  const { id, agent, parameters, operations } = primitive;
  const [standard, ...parts] = agent.split(':');
  const name = nameFor(id);
  const own =
    replicatedType(primitive, around) ??
    (parts[0] === 'heartbeat' ? ownType(parts[1], primitive, around) : null);
  if (own !== null) return own;
  const monitor = operations
    .filter(
      (op) =>
        op['name'] === 'monitor' &&
        millisOf(op['interval']) &&
        !isFalse(op['enabled']) &&
        op['role'] !== 'Stopped',
    )
    .toSorted((a, b) => (millisOf(a['interval']) ?? 0) - (millisOf(b['interval']) ?? 0))[0];
  const [start, stop] = ['start', 'stop'].map((action) =>
    operations.find((op) => op['name'] === action),
  );
  const timed = [start, stop, monitor].filter((op) => op !== undefined);
  const timeouts = {
    'start-timeout': duration(start?.['timeout']),
    'stop-timeout': duration(stop?.['timeout']),
    'monitor-interval': duration(monitor?.['interval']),
    'monitor-timeout': duration(monitor?.['timeout']),
  };
  const [script] = parts;
  if (script?.startsWith('/')) {
    const commands = {
      start: [script, 'start'],
      stop: [script, 'stop'],
      readiness: { command: [script, 'status'] },
    };
    return {
      ...translation({ name, type: 'application', ...commands, ...timeouts }, parameters),
      timed,
    };
  }
  if (standard !== 'ocf') {
    const unit = parts.join(':');
    return { ...translation({ name, type: 'systemd', unit, ...timeouts }, parameters), timed };
  }
  const devices = Object.values(parameters).flatMap((value) => around.mirrors.pathFor(value) ?? []);
  const passed = mapValues(parameters, (value) =>
    value === '******' ? HIDDEN : (around.mirrors.pathFor(value)?.path ?? value),
  );
  const ocf = {
    agent: parts.join(':'),
    parameters: Object.keys(parameters).length > 0 ? passed : undefined,
    'check-level': Number(monitor?.['OCF_CHECK_LEVEL']) || undefined,
  };
  const beneath = devices.map(({ mirror }) => mirror);
  const paths = devices.map(({ path }) => path).join(', ');
  const remark = paths ? `Its parameters name ${paths} in place of DRBD's device.` : undefined;
  return { ...translation({ name, type: 'ocf', ...ocf, ...timeouts }, {}, beneath), timed, remark };
}

/** The crm shell prints stars in place of a password. */
const HIDDEN = new Blank('the password that `crm configure show` has hidden', '');

function replicatedType(primitive: Primitive, around: Surroundings): Translation | null {
  if (isReplicatedPostgres(primitive)) {
    const hasAddress = around.addresses.length > 0;
    return { ...translatePostgres(primitive, { nodes: around.legNodes, hasAddress }), timed: [] };
  }
  if (!isDrbd(primitive)) return null;
  const { drbd_resource: _, ...rest } = primitive.parameters;
  const { mirrors, isUsed } = around.mirrors.forDrbd(primitive);
  const last = assertDefined(mirrors.at(-1), 'a mirror');
  const remark = isUsed
    ? undefined
    : `No resource names its device. Point the programs that use it at ${around.mirrors.pathOf(last)}, ` +
      `and add a mirror for each further volume.`;
  return { ...translation(last, rest, mirrors.slice(0, -1)), remark };
}

function translation(
  resource: WrittenResource,
  unused: Values,
  beneath: readonly WrittenResource[] = [],
): Translation {
  return { resource, beneath, dropped: Object.keys(unused), timed: [] };
}

function ownType(type = '', primitive: Primitive, around: Surroundings): Translation | null {
  const [name, given] = [nameFor(primitive.id), primitive.parameters];
  const anyDevice = around.device ?? new Blank('the network device, such as eth0', 'eth0');
  switch (type) {
    case 'IPaddr':
    case 'IPaddr2':
    case 'IPv6addr': {
      const {
        ipv6addr,
        ip = ipv6addr,
        netmask,
        cidr_netmask: mask = netmask,
        nic,
        ...rest
      } = given;
      if (!isFloatingAddress(primitive)) return null;
      const address = ip && (ip.includes('/') ? ip : `${ip}/${prefixOf(ip, mask)}`);
      const parameters = { address, device: nic?.split(':')[0] || around.device };
      return translation({ name, type: 'floating-ip', ...parameters }, rest);
    }
    case 'Route': {
      const { destination, device = anyDevice, gateway, source, table, ...rest } = given;
      const parameters = {
        destination,
        device,
        gateway,
        source,
        table: /^[1-9]\d*$/.test(table ?? '') ? Number(table) : table,
      };
      return translation({ name, type: 'route', ...parameters }, rest);
    }
    case 'Filesystem': {
      const { device = '', directory, fstype = '', options, ...rest } = given;
      if (!isBlockMount(given)) return null;
      const { stack, volume } = stackOf(device, around.mirrors);
      const parameters = {
        disk: stack.at(-1)?.name,
        volume,
        directory,
        fstype: /^(|none|auto)$/.test(fstype) ? undefined : fstype,
        options: options?.split(','),
      };
      return translation({ name, type: 'filesystem', ...parameters }, rest, stack);
    }
    case 'LVM':
    case 'LVM-activate': {
      const { volgrpname = '', vgname = volgrpname, ...rest } = given;
      const [disk, group] = volumeGroup(vgname, around.mirrors);
      return translation(group, rest, [disk]);
    }
    case 'nfsserver': {
      const floating =
        around.addresses.find(({ top }) => top === primitive.top) ?? around.addresses[0];
      const {
        nfs_shared_infodir: directory = nfsStateIn(around.unit),
        nfs_ip: address = floating?.parameters['ip'],
        ...rest
      } = given;
      const parameters = { directory, address };
      return translation({ name, type: 'nfs-server', ...parameters }, rest);
    }
    case 'exportfs': {
      const { directory, clientspec, fsid, options, ...rest } = given;
      const all = [...(options?.split(',') ?? []), ...(fsid ? [`fsid=${fsid}`] : [])];
      const parameters = { directory, clients: clientspec?.trim().split(/\s+/), options: all };
      return translation({ name, type: 'nfs-export', ...parameters }, rest);
    }
    default:
      return null;
  }
}

/** Undefined if the group has no file system that could keep the state of its NFS server. */
function nfsStateIn(unit: readonly Primitive[]): Blank | undefined {
  const directoriesOf = (type: string) =>
    unit.flatMap((each) => (typeOf(each) === type ? (each.parameters['directory'] ?? []) : []));
  const exported = directoriesOf('exportfs');
  const sample = directoriesOf('Filesystem')
    .map((mount) => posix.join(mount, 'nfs-state'))
    .find((state) => !exported.some((directory) => isWithin(state, directory)));
  if (sample === undefined) return undefined;
  return new Blank('a directory on a file system of this group, outside every export', sample);
}

/** Without a mask, Pacemaker's agent demands that the node has a route to the network. A host prefix then suffices. */
function prefixOf(ip: string, mask: string | undefined): string | number {
  if (!mask) return ip.includes(':') ? 128 : 32;
  if (!mask.includes('.')) return mask;
  return mask
    .split('.')
    .map((octet) => Number(octet).toString(2))
    .join('')
    .replaceAll('0', '').length;
}
