/**
 * `holdfast cluster backup` writes the replicated state and this node's configuration to one JSON file, for
 * `restore.ts`.
 *
 * The file holds the parameters of all resources, so it may hold passwords. It holds no node's key and no vote: a
 * copy of those could vote twice in one term (Raft §5.1).
 */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { z } from 'zod';
import { FEATURE_LEVEL } from '../../cluster/level.ts';
import { stateSchema } from '../../cluster/state.ts';
import { loadConfig } from '../../config/load.ts';
import { readConfigText } from '../../config/source.ts';
import { convertedBackup } from '../../conversion/index.ts';
import { HoldfastError, hasCode, messageOf } from '../../lib/error.ts';
import { textOf } from '../../lib/text.ts';
import { pin, readPinnedBytes, replaceFile } from '../../linux/host/trusted-path.ts';
import { isPipe, readInput } from '../../linux/input.ts';
import { type CommandContext, printResult, snapshotOf } from '../command.ts';

const FORMAT = 'holdfast cluster backup 1';
/** Older backups have this name for the same format. */
const OLD_FORMAT = 'holdfast backup 1';

const backupSchema = z.object({
  takenAt: z.string(),
  node: z.string(),
  /** The text of that node's configuration file. */
  config: z.string(),
  state: stateSchema,
});
export type Backup = z.infer<typeof backupSchema>;

/** @throws {HoldfastError} NOT_PERMITTED, NO_QUORUM, CONFIG_*, BACKUP_UNWRITABLE */
export async function backup(context: CommandContext, file: string, options: { config: string }) {
  const { client } = context;
  // The daemon refuses this empty order to a read-only user, whose backup would lack all parameters.
  await client.call('apply', { dryRun: true });
  const { stale } = await client.call('members', { current: true });
  if (stale) throw new HoldfastError('NO_QUORUM', { command: 'backup' });
  const { clusterId, answeredBy: node, data } = await snapshotOf(context);
  if (data.state.clusterId === null) throw new HoldfastError('NO_CLUSTER');
  if ((await loadConfig(options.config, { node })).clusterId !== clusterId) {
    const detail = `--config must name the file of cluster ${clusterId}`;
    throw new HoldfastError('CONFIG_INVALID', { place: options.config, detail });
  }
  const config = await readConfigText(options.config);
  await writeBackup(file, { takenAt: new Date().toISOString(), node, config, state: data.state });
  const groups = Object.keys(data.state.groups);
  const volumes = Object.keys(data.state.volumes ?? {});
  return printResult(context, { ok: true, file, clusterId, groups, volumes }, [
    `Saved cluster ${clusterId} in ${file}. Groups: ${groups.join(', ') || 'none'}.`,
    ...(volumes.length > 0 ? [`Volumes: ${volumes.join(', ')}.`] : []),
    'The file may hold passwords. Keep it in a safe place outside the cluster.',
    'It holds no data of the shared disks. Back those up separately.',
    `If all nodes are lost, run on a new machine: holdfast cluster restore ${file}`,
  ]);
}

/** Near the longest string that Node can hold. */
const MOST_BYTES = 500 * 1024 * 1024;

/** Replaces an older backup in one step, and never another file. */
async function writeBackup(file: string, content: Backup): Promise<void> {
  const text = JSON.stringify({ format: FORMAT, sha256: checksum(content), content }, null, 2);
  try {
    if (existsSync(file)) await readBackup(file, readRegularFile);
    await replaceFile(file, `${text}\n`, 0o600);
  } catch (cause) {
    const isOther = hasCode(cause, 'BACKUP_UNREADABLE');
    const detail = isOther ? 'the file exists, and is not a backup' : messageOf(cause);
    throw new HoldfastError('BACKUP_UNWRITABLE', { file, detail }, { cause });
  }
}

async function readRegularFile(file: string): Promise<Uint8Array> {
  await using pinned = await pin(file, { followsUsersLinks: true });
  if (!pinned.facts.isFile()) throw new Error('it is not a regular file');
  return await readPinnedBytes(pinned, Math.min(pinned.facts.size, MOST_BYTES));
}

/** A backup that is kept encrypted comes through a pipe. */
async function readFileOrPipe(file: string): Promise<Uint8Array> {
  return (await isPipe(file)) ? await readInput(file, MOST_BYTES) : await readRegularFile(file);
}

/** @throws {HoldfastError} BACKUP_UNREADABLE */
export async function readBackup(file: string, read = readFileOrPipe): Promise<Backup> {
  try {
    const text = textOf(await read(file), file);
    const { format, sha256, content } = JSON.parse(text) ?? {};
    if (format !== FORMAT && format !== OLD_FORMAT)
      throw new Error(`its format is not "${FORMAT}"`);
    if (sha256 !== checksum(content ?? null)) throw new Error('its checksum is wrong');
    if (content.state.level > FEATURE_LEVEL) throw new Error('a newer release wrote it');
    return backupSchema.parse(format === OLD_FORMAT ? convertedBackup(content) : content);
  } catch (cause) {
    // The parser's message would quote the file.
    const detail = cause instanceof SyntaxError ? 'it is not complete JSON' : messageOf(cause);
    throw new HoldfastError('BACKUP_UNREADABLE', { file, detail }, { cause });
  }
}

function checksum(content: unknown): string {
  return createHash('sha256').update(JSON.stringify(content)).digest('hex');
}
