/**
 * Translates one primitive. Addresses, disks and mounts become Holdfast's own types, because only those are fenced
 * and tied to the lease. Any other OCF agent runs as it is.
 */

import { whyNeverTwice } from '../../config/optional.ts';
import { mapValues } from '../../lib/map.ts';
import { isLoopback } from '../../resources/values.ts';
import { isFalse, millisOf, type Primitive } from './cib.ts';
import type { Values } from './element.ts';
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
};

type Surroundings = {
  /** The network device for addresses that name none. */
  readonly device: string | undefined;
  /** The primitives of the same Pacemaker group. */
  readonly siblings: readonly Primitive[];
};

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
  const own = parts[0] === 'heartbeat' ? ownType(parts[1], name, parameters, around) : null;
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
  const ocf = {
    agent: parts.join(':'),
    parameters: Object.keys(parameters).length > 0 ? withoutStars(parameters) : undefined,
    'check-level': Number(monitor?.['OCF_CHECK_LEVEL']) || undefined,
  };
  return { ...translation({ name, type: 'ocf', ...ocf, ...timeouts }, {}), timed };
}

/** The crm shell prints stars in place of a password. */
function withoutStars(parameters: Values): object {
  const hidden = new Blank('the password that `crm configure show` has hidden', '');
  return mapValues(parameters, (value) => (value === '******' ? hidden : value));
}

export function duration(text: string | undefined): string | undefined {
  const ms = millisOf(text);
  return ms === undefined ? undefined : `${ms / 1_000}s`;
}

function translation(
  resource: WrittenResource,
  unused: Values,
  beneath: readonly WrittenResource[] = [],
): Translation {
  return { resource, beneath, dropped: Object.keys(unused), timed: [] };
}

function ownType(type = '', name: string, given: Values, around: Surroundings): Translation | null {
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
      // No client reaches such an address, so it needs no lease.
      if (isLoopback(ip ?? '')) return null;
      const address = ip && (ip.includes('/') ? ip : `${ip}/${prefixOf(ip, mask)}`);
      const parameters = { address, device: nic?.split(':')[0] || around.device };
      return translation({ name, type: 'floating-ip', ...parameters }, rest);
    }
    case 'Route': {
      const { destination, device = anyDevice, gateway, source, table, ...rest } = given;
      const parameters = { destination, device, gateway, source, table: Number(table) || table };
      return translation({ name, type: 'route', ...parameters }, rest);
    }
    case 'Filesystem': {
      const { device = '', directory, fstype = '', options, ...rest } = given;
      if (/^(nfs4?|cifs|smbfs|glusterfs|ceph|tmpfs|none)$/.test(fstype)) return null;
      const { stack, volume } = stackOf(device);
      const parameters = {
        disk: stack.at(-1)?.name,
        volume,
        directory,
        fstype: fstype || undefined,
        options: options?.split(','),
      };
      return translation({ name, type: 'filesystem', ...parameters }, rest, stack);
    }
    case 'LVM':
    case 'LVM-activate': {
      const { volgrpname = '', vgname = volgrpname, ...rest } = given;
      const [disk, group] = volumeGroup(vgname);
      return translation(group, rest, [disk]);
    }
    case 'nfsserver': {
      const floating = around.siblings.find(({ agent }) => /:IPaddr2?$/.test(agent));
      const {
        nfs_shared_infodir: directory,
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

/** In /dev/mapper, a doubled dash belongs to a name, and a single dash separates group and volume. */
const MAPPED_VOLUME = /^\/dev\/mapper\/((?:[^-]|--)+)-(?!part\d+$)((?:[^-]|--)+)$/;
const VOLUME = /^\/dev\/(?!mapper\/)([^/]+)\/([^/]+)$/;
const PARTITION =
  /^(.*)-part(\d+)$|^(\/dev\/.*(?:[shv]d[a-z]+|mpath[a-z]+))(\d+)$|^(\/dev\/.*\d)p(\d+)$/;
const WWN = /\/(?:wwn-0x|scsi-3|dm-uuid-mpath-3|dm-name-3|mapper\/3)([0-9a-f]{16}|[0-9a-f]{32})$/;

/** The resources that a device name stands for, the lowest first. */
function stackOf(device: string): {
  stack: readonly WrittenResource[];
  volume?: string | undefined;
} {
  const mapped = MAPPED_VOLUME.exec(device)?.map((part) => part.replaceAll('--', '-'));
  const [, group, volume] = mapped ?? VOLUME.exec(device) ?? [];
  if (group !== undefined) return { stack: volumeGroup(group), volume };
  const [, whole = device, number] = PARTITION.exec(device)?.filter(Boolean) ?? [];
  const name = nameFor(`disk-${whole.split('/').at(-1)}`);
  const wwn = WWN.exec(whole)?.[1];
  const identity = wwn
    ? `naa.${wwn}`
    : new Blank(`the identity of ${whole}, from \`holdfast disk list\``, name);
  const disk = diskOf(name, identity);
  if (number === undefined) return { stack: [disk] };
  const parameters = { disk: name, number: Number(number) };
  return {
    stack: [disk, { name: nameFor(`${name}-part${number}`), type: 'partition', ...parameters }],
  };
}

function volumeGroup(group: string): readonly [disk: WrittenResource, group: WrittenResource] {
  const name = nameFor(`disk-${group}`);
  const identity = new Blank(
    `the identity of the disk of ${group}; add a disk for each further line of \`pvs\``,
    name,
  );
  const parameters = { vgname: group, disks: [name] };
  return [
    diskOf(name, identity),
    { name: nameFor(`vg-${group}`), type: 'volume-group', ...parameters },
  ];
}

export function diskOf(name: string, identity: string | Blank): WrittenResource {
  return { name, type: 'disk', identity };
}

/** The disks that a `fence_scsi` or a `fence_mpath` names. */
export function disksOf({ parameters }: Primitive): readonly WrittenResource[] {
  const devices = parameters['devices']?.match(/[^\s,]+/g) ?? [];
  return devices.flatMap((device) => stackOf(device).stack.slice(0, 1));
}
