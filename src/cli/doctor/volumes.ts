/** Checks what this node needs for its volumes: kernel, disk, journals, and the port of the locks. It only reads. */
import { isIP } from 'node:net';
import { release } from 'node:os';
import type { Member, VolumeDefinition } from '../../cluster/definition.ts';
import { resolveParameters } from '../../cluster/parameters.ts';
import { formatKey, isOurs, unpackKey } from '../../fencing/protocol/key.ts';
import { HoldfastError } from '../../lib/error.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import { findByIdentity } from '../../linux/disk/known-disks.ts';
import { parseAddress } from '../../linux/network/address.ts';
import type { ClusterStatus, MountStatus } from '../../operator/api/operator.ts';
import { hasHiddenValues } from '../../operator/server/disclosure.ts';
import { canCarryLocks, DLM_PORT, hostOn } from '../../volume/gfs2/lock-network.ts';
import { isProtected } from '../../volume/gfs2/lock-policies.ts';
import {
  checkFormat,
  crashesAtWithdrawal,
  lockTable,
  missingModules,
} from '../../volume/gfs2/preflight.ts';
import { counted } from '../render/faults.ts';
import {
  asGroup,
  checkDisk,
  type Defined,
  diskFacts,
  examineBoot,
  type PathFacts,
  tagOf,
} from './disks.ts';
import { type Finding, type Findings, findingsOf } from './finding.ts';

type Host = Pick<Member, 'node' | 'addresses'>;

const { good, unknown, warning, failure } = findingsOf('volumes');
/** Write Exclusive, All Registrants (SPC-4 §6.16.3.4). */
const SHARED_TYPE = 7;

const allows = ({ nodes }: VolumeDefinition, node: string) =>
  nodes.length === 0 || nodes.includes(node);

export async function examineVolumes(
  defined: Defined,
  members: readonly Host[],
  status: ClusterStatus | null,
): Promise<Findings> {
  const volumes = (defined.volumes ?? []).filter((volume) => allows(volume, defined.node));
  const self = members.find(({ node }) => node === defined.node);
  if (volumes[0] === undefined || self === undefined) return [];
  const { interconnect } = volumes[0];
  const peers = members.filter(
    (peer) => peer !== self && volumes.some((volume) => allows(volume, peer.node)),
  );
  const found = [
    checkModules(await missingModules()),
    checkKernel(release(), volumes),
    ...(await Promise.all(
      peers.map((peer) => examineLockPort({ self, peer, interconnect }, status)),
    )),
  ];
  for (const volume of volumes) {
    const journals = members.filter(({ node }) => allows(volume, node)).length;
    found.push(...(await examineDisk(defined, volume, journals, status)));
  }
  return found;
}

/** What an expulsion costs on this kernel. */
export function checkKernel(kernel: string, volumes: readonly VolumeDefinition[]): Finding {
  // Red Hat and SUSE put much newer code below these two numbers.
  if (/^(5\.14|6\.4)\./.test(kernel))
    return unknown(
      `Linux ${kernel} may have a backport of the fault that crashes an expelled node`,
      'cut a member off before you rely on volumes; see "Limits" in docs/configure/volumes.md',
    );
  if (volumes.some(({ onExpulsion }) => onExpulsion === 'reset'))
    return good('after an expulsion, this node resets itself');
  const needs = `after an expulsion, Linux ${kernel} needs`;
  if (crashesAtWithdrawal(kernel))
    return warning(
      `${needs} a reset by hand`,
      'set `on-expulsion: reset`, or boot Linux 6.18 or newer',
    );
  const isQuick = kernel.localeCompare('7.2', 'en', { numeric: true }) >= 0;
  return good(`${needs} ${isQuick ? 'seconds' : 'up to ten minutes'} to unmount`);
}

export function checkModules(missing: readonly string[]): Finding {
  if (missing.length === 0) return good('the kernel has the modules dlm and gfs2');
  return failure(
    `the kernel lacks these modules: ${missing.join(', ')}`,
    PROBLEMS.VOLUME_MODULES_MISSING.remedy,
  );
}

export async function examineLockPort(
  {
    self,
    peer,
    interconnect,
  }: { readonly self: Host; readonly peer: Host; readonly interconnect: string },
  status: ClusterStatus | null,
): Promise<Finding> {
  const [from, to] = [hostOn(self, interconnect), hostOn(peer, interconnect)];
  const way = `${peer.node} on ${interconnect}`;
  if (isIP(from) === 0 || isIP(from) !== isIP(to) || from === to)
    return failure(
      `the locks cannot go from ${from} to ${to} (${way})`,
      'give each node its own IP address there, all of one family',
    );
  const link = status?.members
    .find(({ node }) => node === peer.node)
    ?.links.find((candidate) => candidate.interconnect === interconnect);
  if (link?.state === 'dead')
    return warning(
      `the locks need ${way}, which is silent`,
      'repair the interconnect, or start that node',
    );
  const isMember = ({ node }: Host) =>
    status?.volumes?.some(({ nodes }) =>
      nodes.some((other) => other.node === node && other.epoch !== null),
    );
  // A lock manager that knows this node could take the probe for that node's own connection.
  if (!status?.quorate)
    return unknown(
      `port ${DLM_PORT} of ${way} was not tried`,
      'run this again when the daemon has a majority',
    );
  if (isMember(peer)) {
    const exchange = isMember(self) && status.volumes?.every(({ retries }) => retries === 0);
    if (exchange) return good(`this node shares the locks with ${way}`);
    return unknown(
      `port ${DLM_PORT} of ${way} is in use, and was not tried`,
      `run \`holdfast doctor\` on ${peer.node} too`,
    );
  }
  // The peer is no member, so it has no key for the probe.
  if (await isProtected(parseAddress(from), parseAddress(to)))
    return unknown(
      `port ${DLM_PORT} of ${way} takes only encrypted packets from here, and was not tried`,
      'run this again while this node mounts no volume',
    );
  if (await canCarryLocks({ from, to })) return good(`packets reach port ${DLM_PORT} of ${way}`);
  return failure(
    `packets do not reach port ${DLM_PORT} of ${way}, which the locks need`,
    `allow TCP port ${DLM_PORT} between all members, on all interconnects`,
  );
}

async function examineDisk(
  defined: Defined,
  volume: VolumeDefinition,
  journals: number,
  status: ClusterStatus | null,
): Promise<Findings> {
  const { volume: name } = volume;
  const alone = { ...defined, groups: [asGroup(volume)] };
  if (alone.groups.some(hasHiddenValues))
    return [unknown(`${name}: the daemon names the disk only to admins`, 'run this as root')];
  const mounted = status?.volumes
    ?.find((candidate) => candidate.volume === name)
    ?.nodes.filter(({ state }) => state === 'mounted');
  const reservations = (await diskFacts(alone, null)).flatMap((facts) =>
    checkDisk(tagOf(defined), facts, (tag, _, paths) =>
      checkRegistrants({ name, tag, mounted: mounted ?? [] }, paths),
    ),
  );
  const { identity, device: named } = resolveParameters(volume.disk, defined.node).parameters;
  const [device] = Array.isArray(named) ? named : await findByIdentity(String(identity));
  const format =
    device === undefined
      ? []
      : [
          await examineFormat(name, device, {
            table: lockTable(defined.clusterId, name),
            journals,
          }),
        ];
  return [...reservations, ...format, ...(await examineBoot(alone))];
}

export async function examineFormat(
  name: string,
  ...[device, wanted]: Parameters<typeof checkFormat>
): Promise<Finding> {
  try {
    await checkFormat(device, wanted);
    return good(
      `${name}: ${device} holds its GFS2, with journals for ${counted(wanted.journals, 'node')}`,
    );
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return failure(`${name}: ${error.message}`, PROBLEMS[error.code].remedy);
  }
}

type Expected = {
  readonly name: string;
  readonly tag: number;
  readonly mounted: readonly Pick<MountStatus, 'node' | 'epoch' | 'code' | 'why'>[];
};

export function checkRegistrants(
  { name, tag, mounted }: Expected,
  paths: readonly PathFacts[],
): Finding {
  const keys = paths.flatMap((path) => path.keys);
  const foreign = keys.find((key) => !isOurs(key, tag));
  if (foreign !== undefined)
    return failure(
      `${name}: its disk has a foreign key, ${formatKey(foreign)}`,
      'find its owner; if it is gone for good, run `holdfast disk release`',
    );
  if (mounted.length === 0)
    return good(`${name}: its disk answers on ${counted(paths.length, 'path')}`);
  // Only the members can tell a dead key from that of a node that joins just now.
  const seen = mounted.find(({ code }) => code === 'FENCED_NODE_CAN_WRITE');
  if (seen !== undefined)
    return failure(
      `${name}: a fenced node can write, because its disk keeps ${seen.why}`,
      PROBLEMS.FENCED_NODE_CAN_WRITE.remedy,
    );
  const advice = `the members act on this within seconds; then run \`holdfast why ${name}\``;
  if (paths.some(({ type }) => type !== SHARED_TYPE))
    return failure(`${name} is mounted, but its disk is not reserved for the members`, advice);
  const missing = mounted.filter(
    ({ epoch }) => !keys.some((key) => unpackKey(key).epoch === epoch),
  );
  if (missing.length > 0)
    return failure(
      `${name}: its disk has no key of ${missing.map(({ node }) => node).join(', ')}`,
      advice,
    );
  return good(
    `${name}: its disk is reserved, and has the keys of ${counted(mounted.length, 'member')}`,
  );
}
