/**
 * Converts the files of one stopped node. Only the *source* keeps its state. Each other node gets an empty log, and
 * receives the source's snapshot as a new member would.
 *
 * The last rename completes the conversion. Until then no daemon starts, and the command can be repeated.
 */
import { rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { apply } from '../cluster/apply/apply.ts';
import type { CommandOf } from '../cluster/command.ts';
import { interconnectsOf } from '../cluster/definition.ts';
import { memberOf, membersInOrder } from '../cluster/queries.ts';
import type { ClusterState } from '../cluster/state.ts';
import { firstTiming } from '../cluster/timing.ts';
import { faultsToError } from '../config/fault.ts';
import { type ConfigOverrides, checkConfig, earlyKeyOf } from '../config/load.ts';
import { checkedConfig, writtenMembers } from '../config/new-file.ts';
import { readConfigText, Source } from '../config/source.ts';
import { writtenTimeouts } from '../config/timeouts.ts';
import type { NodeConfig } from '../config/types.ts';
import { LevelLogStore } from '../daemon/raft/io/level-log-store.ts';
import { syncPath, unusable } from '../daemon/raft/io/open-database.ts';
import { createLogAt } from '../daemon/raft/io/recovery.ts';
import { HoldfastError, messageOf } from '../lib/error.ts';
import type { NodeId } from '../lib/ids.ts';
import { mapValues } from '../lib/map.ts';
import { lchown, lstat, readdir, realpath, stat } from '../linux/files.ts';
import { replaceFile } from '../linux/host/trusted-path.ts';
import { convertedFileText } from './configuration.ts';
import { type EarlyLog, exists, logPathsOf, readEarlyLog } from './early-log.ts';

export type EarlyNode = EarlyLog & {
  readonly path: string;
  readonly text: string;
  /** Without groups and volumes. */
  readonly config: NodeConfig;
};

type Decision = Pick<CommandOf<'recover'>, 'epochJump' | 'by'> & { readonly source: NodeId };

/**
 * Null: the node needs no conversion, or `loadConfig` must say what is wrong with its file. Changes nothing.
 * @throws HoldfastError as `loadConfig` and `readEarlyLog`
 */
export async function readEarlyNode(
  path: string,
  overrides: ConfigOverrides,
): Promise<EarlyNode | null> {
  const text = await readConfigText(path);
  const place = `${path} (after its conversion)`;
  const { config, faults } = checkConfig(place, convertedFileText(text), overrides, 'warning');
  // The usual check of such a file would only advise a conversion.
  if (config === null && earlyKeyOf(new Source(path, text).value)) throw faultsToError(faults);
  const log = config && (await readEarlyLog(config));
  if (config === null || log === null) return null;
  // The oldest release had its times only in the file.
  const timing = log.state.timing ?? firstTiming(config.timeouts);
  return { ...log, state: { ...log.state, timing }, path, text, config };
}

/** Where the old files are after the conversion. */
export function keptPathsOf({ path, config }: Pick<EarlyNode, 'path' | 'config'>) {
  return { config: `${path}.before-conversion`, log: logPathsOf(config.dataDirectory).kept };
}

/** @throws HoldfastError UNKNOWN_NODE, EPOCHS_EXHAUSTED, CONFIG_UNWRITABLE, DATA_DIRECTORY_UNUSABLE */
export async function convertNode(early: EarlyNode, decision: Decision): Promise<void> {
  const { clusterId, node, dataDirectory } = early.config;
  const { log, draft, kept } = logPathsOf(dataDirectory);
  const state = node === decision.source ? firstStateOf(early, decision) : null;
  const text = fileTextOf(early, decision.source);
  const refuse = (cause: unknown): never => {
    throw unusable(dataDirectory, cause);
  };
  // With the old log back in its place, each step from here on starts from the same files.
  if (!(await exists(log))) await rename(kept, log).catch(refuse);
  if (!(await isPlainDirectory(log)))
    refuse(`${log} is a link or a mount point; replace it by a directory with its files`);
  if (await exists(kept)) refuse(`${kept} is left from an earlier conversion; move it away`);
  await rm(draft, { recursive: true, force: true }).catch(refuse);
  const store = { directory: draft, clusterId, node };
  // Terms and indexes go on, because a witness remembers them.
  const position = { index: early.lastIndex + 1, term: early.term + 1 };
  if (state === null) await (await LevelLogStore.open(store)).close();
  else await createLogAt(store, state, position);
  await copyOwner(log, draft).catch(refuse);
  await replaceConfig(early, text);
  await rename(log, kept).catch(refuse);
  await syncPath(kept).catch(refuse);
  await rename(draft, log).catch(refuse);
  await syncPath(log).catch(refuse);
}

/** A rename cannot move a mount point, and would leave the disk behind a link. */
async function isPlainDirectory(path: string): Promise<boolean> {
  const [own, parent] = await Promise.all([lstat(path), stat(dirname(path))]);
  return own.isDirectory() && own.dev === parent.dev;
}

/** A recovery that all members survive. The epochs jump, because another node's log may go further. */
function firstStateOf(early: EarlyNode, { source, epochJump, by }: Decision): ClusterState {
  const { members } = early.state;
  if (memberOf(early.state, source) === null)
    throw new HoldfastError('UNKNOWN_NODE', { node: source, members: Object.keys(members) });
  const survivors = Object.keys(members);
  const before = { ...early.state, invitations: [], history: [] };
  const command = { kind: 'recover', survivors, epochJump, by } as const;
  const { state, outcome } = apply(before, early.lastIndex + 1, command);
  if (!outcome.ok) throw new HoldfastError(outcome.code, { detail: outcome.detail });
  // A recovery makes each survivor a voter.
  const roleOf = (node: NodeId) => members[node]?.role ?? 'voter';
  return {
    ...state,
    members: mapValues(state.members, (entry) => ({ ...entry, role: roleOf(entry.member.node) })),
  };
}

/** With `invited`, a node with an empty log waits for the source, and forms no cluster with the other empty ones. */
function fileTextOf({ path, text, config, state }: EarlyNode, source: NodeId): string {
  const { node } = config;
  const isLogCurrent = [node, source].every((name) => memberOf(state, name) !== null);
  const members = isLogCurrent ? membersInOrder(state).map(({ member }) => member) : config.members;
  const first = members.find((member) => member.node === source);
  if (first === undefined)
    throw new HoldfastError('UNKNOWN_NODE', { node: source, members: Object.keys(state.members) });
  const converted = convertedFileText(text, {
    node,
    timeouts: writtenTimeouts(state.timing?.wanted ?? config.timeouts),
    interconnects: interconnectsOf(first, config.interconnects),
    members: writtenMembers(members),
    invited: true,
  });
  checkedConfig(path, converted);
  return converted;
}

/** The daemon may run as another user than the operator. */
async function copyOwner(from: string, directory: string): Promise<void> {
  const { uid, gid } = await stat(from);
  for (const name of [...(await readdir(directory)), '.'])
    await lchown(join(directory, name), uid, gid);
}

/** After an interruption the file may be converted already, so the first copy stays. */
async function replaceConfig(early: EarlyNode, text: string): Promise<void> {
  const { path } = early;
  const kept = keptPathsOf(early).config;
  try {
    const target = await realpath(path);
    const { mode, uid, gid } = await stat((await exists(kept)) ? kept : target);
    const write = async (file: string, content: string): Promise<void> => {
      await replaceFile(file, content, mode & 0o777);
      await lchown(file, uid, gid);
    };
    if (!(await exists(kept))) await write(kept, early.text);
    await write(target, text);
  } catch (cause) {
    throw new HoldfastError('CONFIG_UNWRITABLE', { path, detail: messageOf(cause) }, { cause });
  }
}
