/**
 * Writes the configuration of a new node, for `holdfast init`, `join` and `restore`.
 *
 * The file holds no groups. They are in the replicated log, and a second copy could only contradict it.
 */

import { writeFile } from 'node:fs/promises';
import { stringify } from 'yaml';
import type { Member } from '../cluster/definition.ts';
import type { Timeouts } from '../cluster/timing.ts';
import { writtenDuration } from '../lib/duration.ts';
import { HoldfastError } from '../lib/error.ts';
import type { Interconnect, NodeId } from '../lib/ids.ts';
import { faultsToError } from './fault.ts';
import { checkConfig } from './load.ts';
import { isMap } from './shape.ts';
import { Source } from './source.ts';
import { writtenTimeouts } from './timeouts.ts';
import type { NodeConfig } from './types.ts';

export type NewNode = {
  readonly clusterId: string;
  readonly node: NodeId;
  readonly timeouts: Timeouts;
  readonly interconnects: readonly Interconnect[];
  readonly members: readonly Member[];
  readonly witness?: string | undefined;
  readonly dataDirectory: string;
  /** null: the default path. */
  readonly socketPath: string | null;
};

const FOUNDED = `# Written by \`holdfast init\` for the first node of a cluster.
#
# Add nodes with \`holdfast invite\` and \`holdfast join\`. The cluster's log keeps members and groups.
# After the first start, change timeouts, interconnects and addresses with \`holdfast apply\`.
# /usr/share/holdfast/three-nodes.yaml explains every key. \`holdfast config check\` checks this file.
`;
const JOINED = `# Written by \`holdfast join\` for a node that joined a running cluster.
#
# The members below only tell this node where to connect first. \`holdfast members\` and \`holdfast groups\`
# show the current state. Change timeouts, interconnects and addresses with \`holdfast apply\`.
`;

export const foundedFileText = (founded: NewNode): string => fileText(FOUNDED, founded, {});

/** An invited node forms no cluster, and does not vote until the cluster's log makes it a voter. */
export function joinedFileText(joined: NewNode, old = '{}'): string {
  return fileText(JOINED, joined, { ...settingsIn(old), invited: true });
}

/** Keeps the settings of the file `old`, such as watchdog and notifications. */
export function restoredFileText(old: string, restored: NewNode): string {
  return fileText('# Written by `holdfast cluster restore`.\n', restored, settingsIn(old));
}

function settingsIn(text: string): object {
  const raw = Object.entries(new Source('the old file', text).value ?? {});
  const replaced = ['node', 'data-directory', 'socket', 'members', 'groups', 'volumes', 'invited'];
  const kept = Object.fromEntries(raw.filter(([key]) => !replaced.includes(key)));
  // The only duration among them. An older release accepted a number of milliseconds.
  const { watchdog } = kept;
  if (!isMap(watchdog) || typeof watchdog['timeout'] !== 'number') return kept;
  return { ...kept, watchdog: { ...watchdog, timeout: writtenDuration(watchdog['timeout']) } };
}

function fileText(head: string, newNode: NewNode, more: object): string {
  const { clusterId: cluster, node, interconnects, dataDirectory, socketPath } = newNode;
  const paths = { 'data-directory': dataDirectory, socket: socketPath ?? undefined };
  const timeouts = writtenTimeouts(newNode.timeouts);
  const members = writtenMembers(newNode.members);
  const { witness } = newNode;
  return `${head}\n${stringify({ cluster, node, ...paths, ...more, timeouts, interconnects, members, witness })}`;
}

export function writtenMembers(members: readonly Member[]): readonly object[] {
  return members.map(({ node: name, number, peerId, addresses }) => {
    return { name, number, 'peer-id': peerId, addresses };
  });
}

/** Writes nothing that the daemon would refuse. @throws {HoldfastError} as `loadConfig` and `writeNewFile` */
export async function writeConfig(path: string, text: string): Promise<void> {
  configOf(checkConfig(path, text));
  await writeNewFile(path, text);
}

/** Reads a file that a daemon has run with, perhaps one of an older release. @throws {HoldfastError} as `loadConfig` */
export function checkedConfig(path: string, text: string, node?: NodeId): NodeConfig {
  return configOf(checkConfig(path, text, { node }, 'warning'));
}

/**
 * Reads the file in a backup. The backup has its groups and volumes in the state, so no rule of a later release can
 * refuse those in the file. @throws {HoldfastError} as `loadConfig`
 */
export function savedConfig(path: string, text: string, node: NodeId): NodeConfig {
  const file = new Source(path, text).value;
  const own = isMap(file) ? stringify({ ...file, groups: undefined, volumes: undefined }) : text;
  return checkedConfig(path, own, node);
}

function configOf({ config, faults }: ReturnType<typeof checkConfig>): NodeConfig {
  if (config === null) throw faultsToError(faults);
  return config;
}

/** Creates and syncs a file with mode 0600. @throws {HoldfastError} CONFIG_EXISTS, CONFIG_UNWRITABLE */
export async function writeNewFile(path: string, text: string): Promise<void> {
  try {
    await writeFile(path, text, { flag: 'wx', mode: 0o600, flush: true });
  } catch (error) {
    const exists = error instanceof Error && 'code' in error && error.code === 'EEXIST';
    const code = exists ? 'CONFIG_EXISTS' : 'CONFIG_UNWRITABLE';
    throw new HoldfastError(code, { path, detail: String(error) }, { cause: error });
  }
}
