/**
 * `holdfast disk release` removes all reservation keys from a disk. It refuses a disk that a group or volume uses,
 * if this node's daemon answers.
 *
 * `holdfast disk format` makes a file system. It reserves the disk meanwhile, so two nodes cannot format it at
 * once.
 */

import { randomInt } from 'node:crypto';
import { uniqueNameOf } from '../../cluster/identity.ts';
import { clusterTag, formatKey, isOurs, unpackKey } from '../../fencing/protocol/key.ts';
import { verificationKeys } from '../../fencing/verify/keys.ts';
import { converse, look, type OnDisk, release } from '../../fencing/verify/release.ts';
import { openSubject, type Subject } from '../../fencing/verify/subject.ts';
import { ask } from '../../fencing/verify/talk.ts';
import type { Initiator, Verb } from '../../fencing/verify/types.ts';
import { HoldfastError, hasCode } from '../../lib/error.ts';
import { contentOf, type FilesystemType, format, sizeOf } from '../../linux/disk/format.ts';
import { readSuperblock } from '../../linux/disk/superblock.ts';
import type { ClusterStatus } from '../../operator/api/operator.ts';
import { lockTable } from '../../volume/gfs2/preflight.ts';
import {
  type CommandContext,
  interruptible,
  printResult,
  stateOf,
  statusOf,
  usage,
} from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';
import { counted } from '../render/faults.ts';
import { type VolumeFormat, volumeFormat } from './volume-format.ts';

/** Opens the disk for `work`, and closes it even after Ctrl-C. `initiator` names the port on an emulated disk. */
export function withDisk<T>(
  disk: { readonly device: string; readonly initiator: string },
  work: (subject: Subject, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  return interruptible(async (signal) => {
    const subject = await openSubject(disk);
    return await work(subject, signal).finally(() => subject.release());
  });
}

/** What the daemon of this node knows; null where none answers. */
type Known = { readonly tag: number; readonly status: ClusterStatus } | null;

/** @throws {HoldfastError} RELEASE_*, DISK_*. Only RELEASE_INCOMPLETE leaves the disk changed. */
export async function releaseDisk(
  context: CommandContext,
  device: string,
  { force }: { readonly force?: boolean },
): Promise<ExitCode> {
  return await withDisk({ device, initiator: 'release' }, async (subject, signal) => {
    const found = await converse(look(), subject.initiator, signal);
    const known = await askDaemon(context);
    refuseOwned(found, known);
    const keys = found.keys.map((key) => describe(key, found, known));
    if (found.keys.length > 0 && force !== true) {
      if (!context.json) context.print(keys);
      throw new HoldfastError('RELEASE_NOT_FORCED', { device, keys });
    }
    const { first } = verificationKeys(randomInt(2 ** 24));
    const left = await converse(release(first), subject.initiator, signal);
    if (left.keys.length > 0 || left.type !== null) {
      throw new HoldfastError('RELEASE_INCOMPLETE', { device, left: left.keys.map(formatKey) });
    }
    const released = 'released; every machine that sees it may write';
    const line = `${device}: ${keys.length === 0 ? 'it has no reservation keys' : released}`;
    return printResult(context, { ok: true, device, released: keys }, [...keys, line]);
  });
}

async function askDaemon(context: CommandContext): Promise<Known> {
  try {
    const { clusterId, data } = await statusOf(context);
    const { identity } = await stateOf(context);
    return { tag: clusterTag(uniqueNameOf({ clusterId, identity })), status: data };
  } catch (error) {
    // Without a daemon, the operator takes the responsibility with `--force`.
    if (hasCode(error, 'DAEMON_UNREACHABLE')) return null;
    throw error;
  }
}

/** An epoch is given out only once, so a key tells which group or volume it serves. */
function refuseOwned({ keys }: OnDisk, known: Known): void {
  if (known === null) return;
  const { groups, volumes = [] } = known.status;
  const users = [
    ...groups.map(({ group, owner, epoch }) => ({ group, owner, epoch })),
    ...volumes.flatMap(({ volume, nodes }) =>
      nodes.map(({ node, epoch }) => ({ volume, owner: node, epoch })),
    ),
  ];
  for (const { owner, epoch, ...user } of users) {
    const key = keys.find((each) => isOurs(each, known.tag) && unpackKey(each).epoch === epoch);
    if (owner === null || key === undefined) continue;
    throw new HoldfastError('RELEASE_OWNED', { ...user, owner, epoch, key: formatKey(key) });
  }
}

function describe(key: bigint, { holder, type }: OnDisk, known: Known): string {
  const { node, epoch } = unpackKey(key);
  const holds = holder === key || holder === 0n ? `, holds (type ${type})` : '';
  const member = known?.status.members.find(({ number }) => number === node)?.node;
  const ours = known !== null && isOurs(key, known.tag);
  const whose = ours ? `${member ?? `node ${node}`}, epoch ${epoch}` : 'not of this cluster';
  return `${formatKey(key)}  ${known === null ? 'owner unknown without a daemon' : whose}${holds}`;
}

type FormatOptions = VolumeFormat & { type: FilesystemType; label?: string; force?: boolean };

/** XFS takes 12 letters, ext4 16. */
const LABEL = /^[A-Za-z0-9._-]{1,12}$/;

/** @throws {HoldfastError} DISK_*, FORMAT_FAILED, USAGE */
export async function formatDisk(
  context: CommandContext,
  device: string,
  { type, label, force, ...given }: FormatOptions,
): Promise<ExitCode> {
  if ((type === 'gfs2' ? label : (given.volume ?? given.cluster ?? given.journals)) !== undefined) {
    throw usage(
      '--volume, --cluster and --journals are for --type gfs2, and --label is for the others',
    );
  }
  if (label !== undefined && !LABEL.test(label)) {
    throw usage('--label is 1 to 12 letters, digits, . _ -');
  }
  return await withDisk({ device, initiator: 'format' }, async (subject, signal) => {
    const { initiator } = subject;
    const path = await formattablePath(subject, { device, force: force === true, signal });
    const what = { device: path, type, label: label ?? null, bytes: await sizeOf(path) };
    const make = (more = {}) =>
      reserved(initiator, signal, () => subject.lend(() => format({ ...what, ...more }, signal)));
    if (type === 'gfs2') {
      const told = await converse(ask('first', { kind: 'identity' }), initiator, signal);
      const names = [
        path,
        device,
        ...(told.kind === 'identity' ? [told.identity, told.former ?? null] : []),
      ];
      const { cluster, volume, journals } = await volumeFormat(context, names, given);
      await make({ label: lockTable(cluster, volume), journals });
      return printResult(context, { ok: true, device: path, type, cluster, volume, journals }, [
        `${path}: gfs2 for volume ${volume} of cluster ${cluster}, with journals for ${counted(journals, 'node')}`,
      ]);
    }
    await make();
    const { uuid, journal } = await readSuperblock(path);
    const result = { ok: true, device: path, type, uuid, journal };
    return printResult(context, result, [`${path}: ${type}, uuid ${uuid}`]);
  });
}

/** @throws {HoldfastError} DISK_DEVICE_INVALID; DISK_NOT_EMPTY unless `force` is set */
export async function formattablePath(
  { path }: Subject,
  { device, force, signal }: { device: string; force: boolean; signal: AbortSignal },
): Promise<string> {
  if (path === null) throw new HoldfastError('DISK_DEVICE_INVALID', { device, wanted: '/dev/…' });
  const content = await contentOf(path, signal);
  if (content.length === 0 || force) return path;
  throw new HoldfastError('DISK_NOT_EMPTY', { device: path, found: content.join(', ') });
}

const CLEANING_MS = 30_000;

/** @throws {HoldfastError} DISK_RESERVED if the disk has any key */
export async function reserved<T>(
  initiator: Initiator,
  signal: AbortSignal,
  work: () => Promise<T>,
): Promise<T> {
  const { first: key } = verificationKeys(randomInt(2 ** 24));
  const { keys } = await converse(look(), initiator, signal);
  if (keys.length > 0) throw new HoldfastError('DISK_RESERVED', { keys: keys.map(formatKey) });
  await good(initiator, { kind: 'register', current: 0n, key, aptpl: false }, signal);
  try {
    await good(initiator, { kind: 'reserve', key, type: 1 }, signal);
    return await work();
  } finally {
    // It has its own signal, so it also runs after an interruption.
    const cleaning = AbortSignal.timeout(CLEANING_MS);
    await good(initiator, { kind: 'register', current: key, key: 0n, aptpl: false }, cleaning);
  }
}

async function good(initiator: Initiator, verb: Verb, signal: AbortSignal): Promise<void> {
  const { kind } = await converse(ask('first', verb), initiator, signal);
  if (kind !== 'good') throw new HoldfastError('DISK_RESERVED', { [verb.kind]: kind });
}
