/**
 * Checks the reservations of each disk on every path, and the errors and the journal of each file system.
 *
 * It sends only PERSISTENT RESERVE IN (SPC-4 §5.13). It registers no key, so a check never gives the right to
 * write.
 */

import type {
  GroupDefinition,
  ResourceDefinition,
  VolumeDefinition,
} from '../../cluster/definition.ts';
import { uniqueNameOf } from '../../cluster/identity.ts';
import { keysIssuedFor } from '../../cluster/issued-keys.ts';
import { resolveGroup } from '../../cluster/parameters.ts';
import type { ClusterState, KeyRange } from '../../cluster/state.ts';
import type { NodeConfig } from '../../config/types.ts';
import { type OpenDevice, openFenceDevice } from '../../fencing/devices/choose.ts';
import { type ReservationType, registrantsWrite } from '../../fencing/fence-device.ts';
import {
  clusterTag,
  formatKey,
  isOurs,
  standing,
  unissuedAmong,
  unpackKey,
} from '../../fencing/protocol/key.ts';
import { HoldfastError, messageOf } from '../../lib/error.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import { extErrorCount } from '../../linux/disk/ext-errors.ts';
import { describeDisks, findByIdentity, knownDisks } from '../../linux/disk/known-disks.ts';
import { bootEntries } from '../../linux/host/boot-entries.ts';
import { mountAt } from '../../linux/mounts.ts';
import { run } from '../../linux/process/run.ts';
import type { ClusterStatus } from '../../operator/api/operator.ts';
import { hasHiddenValues } from '../../operator/server/disclosure.ts';
import { bootUsersOf } from '../../resources/storage/disk/boot-users.ts';
import { diskParameters, isRealDisk } from '../../resources/storage/disk/parameters.ts';
import { counted } from '../render/faults.ts';
import { type Finding, type Findings, findingsOf, mebibytes } from './finding.ts';

const LIMIT_MS = 5_000;

export type Defined = Pick<NodeConfig, 'clusterId' | 'node' | 'groups' | 'volumes'> & {
  /** Missing: no daemon answers. */
  readonly state?: ClusterState;
};

/** Null: it is unknown, because only the log has the cluster's identity. */
export function tagOf({ state }: Defined): number | null {
  return state === undefined ? null : clusterTag(uniqueNameOf(state));
}

export async function examineDisks(defined: Defined | null, status: ClusterStatus | null) {
  if (defined === null || (status === null && defined.groups.length === 0)) {
    return [unknown('the groups and their disks are not known', 'start the daemon')];
  }
  if (defined.groups.some(hasHiddenValues)) {
    return [unknown('the daemon names the disks only to admins', 'run this as root')];
  }
  const reservations = checkReservations(tagOf(defined), await diskFacts(defined, status));
  return [
    ...reservations,
    ...(await examineBoot(defined)),
    ...checkErrors(errorFacts(defined)),
    ...checkJournals(await journalFacts(defined)),
  ];
}

export async function examineBoot({ groups, node }: Defined): Promise<Findings> {
  const { good, failure } = findingsOf('boot');
  const entries = await bootEntries();
  const found: Finding[] = [];
  for (const definition of groups) {
    const { group, resources } = resolveGroup(definition, node);
    if (!resources.some(isRealDisk)) continue;
    const users = await bootUsersOf(resources, entries);
    found.push(...users.map(({ text, remedy }) => failure(`${group}: ${text}`, remedy)));
    if (users.length === 0) found.push(good(`${group}: found no boot setting that uses its disks`));
  }
  return found;
}

/** Lets the checks of a group's disk and mount point look at a volume. */
export function asGroup({ volume, disk, filesystem }: VolumeDefinition): GroupDefinition {
  const mount = { ...disk, name: 'mount', type: 'filesystem', parameters: filesystem };
  return { group: volume, preferred: [], resources: [disk, mount] };
}

export function resourcesOf({ groups, node }: Defined, type: string) {
  return groups.flatMap((definition) => {
    const { group, resources } = resolveGroup(definition, node);
    return resources
      .filter((resource) => resource.type === type)
      .map((resource) => ({ group, resource }));
  });
}

export async function diskFacts(config: Defined, status: ClusterStatus | null) {
  return await Promise.all(
    resourcesOf(config, 'disk').map(async ({ group, resource }): Promise<DiskFacts> => {
      const owner = ownerOf(status, group);
      const accepted = { volatile: resource.parameters['volatile-reservations'] === true };
      const issued = config.state?.issuedKeys && keysIssuedFor(config.state.issuedKeys, resource);
      const common = { group, disk: resource.name, accepted, owner, ...(issued && { issued }) };
      let device: OpenDevice | null = null;
      try {
        device = await openDisk(resource, config.node);
        const signal = AbortSignal.timeout(LIMIT_MS);
        const { aptpl, aptplActive } = await device.capabilities(signal);
        const paths = await pathFacts(device);
        const registered = paths.some(({ keys }) => keys.length > 0);
        const persistent = aptpl && (registered ? aptplActive : null);
        return { ...common, error: null, paths, persistent };
      } catch (error) {
        const present = device === null ? `\n${describeDisks(await knownDisks())}` : '';
        return { ...common, error: messageOf(error) + present, paths: [], persistent: null };
      } finally {
        await device?.close();
      }
    }),
  );
}

async function openDisk(resource: ResourceDefinition, initiator: string): Promise<OpenDevice> {
  const read = diskParameters(resource);
  if (!read.ok) throw new HoldfastError(read.error.code, { detail: read.error.detail });
  const { identity, devices, adapter } = read.value;
  const found = devices.length > 0 ? devices : await findByIdentity(identity ?? '');
  if (found.length === 0) throw new HoldfastError('DISK_NOT_FOUND', { identity });
  return await openFenceDevice({ device: found, initiator, identity, adapter });
}

async function pathFacts(device: OpenDevice): Promise<readonly PathFacts[]> {
  const paths = await device.paths();
  return await Promise.all(
    paths.map(async (path): Promise<PathFacts> => {
      const signal = AbortSignal.timeout(LIMIT_MS);
      let keys = await device.execute({ path, kind: 'read-keys' }, signal);
      // A disk first reports earlier resets and preemptions, one for each command.
      while (keys.kind === 'unit-attention' && !signal.aborted) {
        keys = await device.execute({ path, kind: 'read-keys' }, signal);
      }
      const held = await device.execute({ path, kind: 'read-reservation' }, signal);
      if (keys.kind !== 'keys' || held.kind !== 'reservation') {
        const error = keys.kind === 'keys' ? held.kind : keys.kind;
        return { path, error, keys: [], holder: null, type: null };
      }
      return { path, error: null, keys: keys.keys, holder: held.holder, type: held.type };
    }),
  );
}

/** The owner's key is expected on the disk only after the takeover has finished. */
function ownerOf(status: ClusterStatus | null, name: string): DiskFacts['owner'] {
  const group = status?.groups.find((candidate) => candidate.group === name);
  const member = status?.members.find(({ node }) => node === group?.owner);
  if (group === undefined || member === undefined || group.phase !== 'serving') return null;
  return { number: member.number, epoch: group.epoch };
}

/** Only the owner can examine a file system. */
function mountedHere(config: Defined) {
  return resourcesOf(config, 'filesystem').flatMap(({ group, resource }) => {
    const mount = mountAt(String(resource.parameters['directory']));
    return mount === null ? [] : { group, resource, mount };
  });
}

function errorFacts(config: Defined) {
  return mountedHere(config).map(({ group, resource, mount }) => {
    return { group, resource: resource.name, device: mount.source, errors: extErrorCount(mount) };
  });
}

export function checkErrors(all: Readonly<ReturnType<typeof errorFacts>>): Findings {
  const { warning } = findingsOf('file systems');
  return all
    .filter(({ errors }) => errors > 0)
    .map(({ group, resource, device, errors }) =>
      warning(
        `${group}/${resource}: the kernel has found ${counted(errors, 'error')} since the last check`,
        `run \`holdfast stop ${group}\`, and then \`e2fsck -f ${device}\` on this node`,
      ),
    );
}

async function journalFacts(config: Defined) {
  return await Promise.all(
    mountedHere(config).map(async ({ group, resource, mount }) => {
      const { type } = mount;
      const common = { group, resource: resource.name, type };
      try {
        return { ...common, journalBytes: await journalBytes(type, mount), error: '' };
      } catch (error) {
        return { ...common, journalBytes: null, error: messageOf(error) };
      }
    }),
  );
}

async function journalBytes(
  type: string,
  { source, directory }: { readonly source: string; readonly directory: string },
): Promise<number | null> {
  const options = { timeoutMs: LIMIT_MS };
  if (type === 'xfs') return parseXfsLog((await run(['xfs_info', directory], options)).stdout);
  return parseExtJournal((await run(['dumpe2fs', '-h', source], options)).stdout);
}

const UNITS: Readonly<Record<string, number>> = { k: 1 << 10, M: 1 << 20, G: 1 << 30 };

/** `Total journal size:       64M`, or `Journal size:             64M`; null: no such line. */
export function parseExtJournal(text: string): number | null {
  const match = /journal size:\s+(\d+)([kMG]?)/i.exec(text);
  return match === null ? null : Number(match[1]) * (UNITS[match[2] ?? ''] ?? 1);
}

/** `log      =internal log           bsize=4096   blocks=16384, version=2` */
export function parseXfsLog(text: string): number | null {
  const match = /^log\s*=.*?bsize=(\d+)\s+blocks=(\d+)/m.exec(text);
  return match === null ? null : Number(match[1]) * Number(match[2]);
}

export type PathFacts = {
  readonly path: string;
  /** null: the path answered. */
  readonly error: string | null;
  readonly keys: readonly bigint[];
  readonly holder: bigint | null;
  readonly type: ReservationType | null;
};

export type DiskFacts = {
  readonly group: string;
  readonly disk: string;
  /** Why the disk could not be opened, or null. */
  readonly error: string | null;
  readonly paths: readonly PathFacts[];
  /** Reservations outlive a power loss of the target; null: it offers that, and nothing is registered yet. */
  readonly persistent: boolean | null;
  readonly accepted: { readonly volatile: boolean };
  /** The keys that the log has issued for the disk. Missing: their tag decides. */
  readonly issued?: readonly KeyRange[];
  /** The committed owner. It is null if the group is not served or no daemon answers. */
  readonly owner: { readonly number: number; readonly epoch: number } | null;
};

const { good, unknown, warning, failure } = findingsOf('reservations');

export function checkReservations(tag: number | null, disks: readonly DiskFacts[]): Findings {
  if (disks.length === 0) return [good('no group has a disk')];
  return disks.flatMap((disk) => checkDisk(tag, disk));
}

export function checkDisk(tag: number | null, facts: DiskFacts, checkKeys = checkHolder): Findings {
  const { group, disk, error, paths, persistent, accepted } = facts;
  const name = `${group}/${disk}`;
  if (error !== null) {
    const advice = 'check `identity`, cable, zoning and login. This node cannot use the disk now';
    return [failure(`${name} cannot be reached: ${error}`, advice)];
  }
  const lost = paths.filter((path) => path.error !== null);
  const answered = paths.filter((path) => path.error === null);
  const found = lost.map(({ path, error: why }) =>
    failure(`${name}: path ${path} does not answer: ${why}`, 'check its cable and its session'),
  );
  if (persistent === false && !accepted.volatile) {
    const text = `${name}: the storage forgets reservations when it loses power, so no node can take the disk`;
    found.push(failure(text, PROBLEMS.VOLATILE_RESERVATIONS.remedy));
    if (answered.every(({ holder }) => holder === null)) return found;
  }
  if (answered.length === 0) return found;
  const [key] = answered.flatMap(({ holder, keys }) => (holder ? [holder] : keys));
  const finding = checkKeys(tag ?? unpackKey(key ?? 0n).tag, facts, answered);
  if (tag !== null || key === undefined || finding.level !== 'good') return [...found, finding];
  const text = `${name} has the key ${formatKey(key)}; only the daemon knows whether it is of this cluster`;
  return [...found, unknown(text, 'start the daemon')];
}

function checkHolder(tag: number, facts: DiskFacts, paths: readonly PathFacts[]): Finding {
  const { group, disk, owner } = facts;
  const name = `${group}/${disk}`;
  const [first] = paths;
  const holder = first?.holder ?? null;
  if (paths.some((path) => path.holder !== holder)) {
    const seen = paths.map(({ path, holder: by }) => `${path}: ${keyText(by)}`).join('; ');
    const advice = 'these paths lead to different disks: compare their identities at once';
    return failure(`${name}: the paths name different holders (${seen})`, advice);
  }
  if (holder === null) {
    const text = `${name} is not reserved, so any machine can write to it`;
    if (owner === null) return warning(text, `a node reserves it when it starts ${group}`);
    return failure(`${text}, although it has an owner`, `\`holdfast move ${group}\` reserves it`);
  }
  if (!isOurs(holder, tag) || (facts.issued && unissuedAmong([holder], facts.issued))) {
    const advice = 'find the holder; if it is gone for good, run `holdfast disk release`';
    return failure(`${name} is reserved with a foreign key, ${formatKey(holder)}`, advice);
  }
  const further = checkFurtherKeys(facts, holder, paths);
  if (further !== null) return further;
  const parts = unpackKey(holder);
  const who = whose(holder);
  if (owner === null) return good(`${name} is held by ${who} on ${counted(paths.length, 'path')}`);
  if (parts.epoch === owner.epoch && parts.node === owner.number) {
    const missing = paths.filter(({ keys }) => !keys.includes(holder)).map(({ path }) => path);
    if (missing.length === 0) {
      return good(`${name} is held by its owner, ${who}, on ${counted(paths.length, 'path')}`);
    }
    const advice = 'move the group once: the new epoch registers on all paths';
    return warning(`${name}: the owner is not registered on ${missing.join(', ')}`, advice);
  }
  const wanted = `member ${owner.number} in epoch ${owner.epoch}`;
  const advice = 'let the takeover finish, and try again; `holdfast why` says what it waits for';
  return failure(`${name} is held by ${who}, but ${wanted} owns the group`, advice);
}

/** A newer key belongs to a takeover that is under way. Without an owner, no defence removes an older key. */
function checkFurtherKeys(
  { group, disk, owner }: DiskFacts,
  holder: bigint,
  paths: readonly PathFacts[],
): Finding | null {
  const key = paths
    .flatMap(({ keys }) => keys)
    .find((candidate) => !['mine', 'rival'].includes(standing(holder, candidate)));
  if (key === undefined) return null;
  const name = `${group}/${disk}`;
  if (standing(holder, key) === 'foreign') {
    return failure(
      `${name} has a foreign key, ${formatKey(key)}`,
      PROBLEMS.FOREIGN_RESERVATION.remedy,
    );
  }
  const text = `${name} still has the key ${formatKey(key)} of ${whose(key)}`;
  const canWrite = paths.some(({ type }) => type !== null && registrantsWrite(type));
  const { remedy } = PROBLEMS[canWrite ? 'FENCED_NODE_CAN_WRITE' : 'KEY_SURVIVES_PREEMPT'];
  const advice =
    owner === null ? 'the next takeover removes it' : `if it is still there in a minute, ${remedy}`;
  return canWrite
    ? failure(`${text}, so that fenced node can write`, advice)
    : warning(text, advice);
}

function whose(key: bigint): string {
  const { node, epoch } = unpackKey(key);
  return `member ${node} in epoch ${epoch}`;
}

function keyText(key: bigint | null): string {
  return key === null ? 'none' : formatKey(key);
}

type JournalFacts = Awaited<ReturnType<typeof journalFacts>>[number];

const LARGE_JOURNAL_BYTES = 256 << 20;
const SMALL_JOURNAL_BYTES = 4 << 20;
const SHRINK =
  'every failover replays the journal. To shrink it, unmount the file system and run ' +
  '`tune2fs -O ^has_journal DEVICE`, then `tune2fs -J size=64 DEVICE`';

/** A large journal slows down the phase `mount`. A tiny journal slows down the application. */
export function checkJournals(all: readonly JournalFacts[]): Findings {
  const { good, unknown, warning } = findingsOf('journal');
  return all.map(({ group, resource, type, journalBytes, error }) => {
    const name = `${group}/${resource}`;
    if (journalBytes === null) {
      const advice = 'run this as root, with e2fsprogs or xfsprogs installed';
      return unknown(`${name}: the size of the journal is not known (${error})`, advice);
    }
    const text = `${name}: the journal of ${type} has ${mebibytes(journalBytes)}`;
    if (journalBytes > LARGE_JOURNAL_BYTES) return warning(text, SHRINK);
    if (journalBytes >= SMALL_JOURNAL_BYTES) return good(text);
    return warning(text, 'a journal this small makes writers wait; 64 MiB suits most uses');
  });
}
