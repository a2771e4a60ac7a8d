/**
 * Turns a YAML file into the configuration of one daemon. One file can serve all nodes: `--node` or `node:` selects
 * the node, and values that differ are written as `{per-node: {…}}`.
 *
 * One mistake gives one fault, with its position. The check opens no device and no port, so it runs on any
 * machine.
 */

import { join } from 'node:path';
import type { z } from 'zod';
import { isName } from '../cluster/name.ts';
import { DEFAULT_TIMEOUTS } from '../cluster/timing.ts';
import type { NodeId } from '../lib/ids.ts';
import { access } from '../linux/files.ts';
import { checkClaims } from './claims.ts';
import { type Fault, faultsToError, type Path } from './fault.ts';
import { readGroups } from './groups.ts';
import { checkNode, readInterconnects, readMembers } from './members.ts';
import { isPerNode, PER_NODE } from './resources.ts';
import * as schemas from './schema.ts';
import { isMap, listAt, readPart, textAt, valueAt } from './shape.ts';
import { checkSource, readConfigText, Source } from './source.ts';
import { readTimeouts } from './timeouts.ts';
import type { LogConfig, NodeConfig } from './types.ts';
import { Uses } from './uses.ts';
import { readVolumes } from './volumes.ts';

/** Values from the command line or the environment. They take precedence over the file. */
export type ConfigOverrides = {
  readonly node?: NodeId | undefined;
  /** If no node is named, read the file for its first member. Only checks use this. */
  readonly anyNode?: boolean | undefined;
  readonly dataDirectory?: string | undefined;
  readonly socketPath?: string | undefined;
  readonly logLevel?: LogConfig['level'] | undefined;
};

/**
 * Calls `warned` for each warning. On a node that has run before, conflicting claims, a wrong `critical: false`, the
 * type `module`, a duration without a unit, an invisible character, a number such as `010` and a group that is too
 * large are only warnings. An older release may have accepted the file, and the
 * node must start after an upgrade.
 *
 * @throws {HoldfastError} with the code of the first error, and all errors in `context.faults`
 */
export async function loadConfig(
  path: string,
  overrides: ConfigOverrides = {},
  warned: (fault: Fault) => void = () => undefined,
): Promise<NodeConfig> {
  const text = await readConfigText(path);
  const strict = checkConfig(path, text, overrides);
  const lenient = strict.config ? null : checkConfig(path, text, overrides, 'warning');
  const { config, faults } = lenient?.config && (await hasLog(lenient.config)) ? lenient : strict;
  if (config === null) throw faultsToError(faults);
  for (const fault of faults) warned(fault);
  return config;
}

/** The dashboard and the commands of an operator may have no right to look into the data directory. */
async function hasLog({ dataDirectory }: NodeConfig): Promise<boolean> {
  return await access(join(dataDirectory, 'log')).then(
    () => true,
    (error: NodeJS.ErrnoException) => error.code === 'EACCES',
  );
}

/** Like `loadConfig`, for a text that was read from `file`. It returns the faults instead of throwing. */
export function checkConfig(
  file: string,
  text: string,
  overrides: ConfigOverrides = {},
  conflicts: Fault['severity'] = 'error',
) {
  return checkNodeFile(new Source(file, text, conflicts), overrides);
}

/** As `checkConfig`, for a file that is already parsed. */
export function checkNodeFile(source: Source, overrides: ConfigOverrides) {
  const { value: config, faults } = checkSource(source, () =>
    readFile(source, overrides, source.newRules),
  );
  return { config, faults };
}

/** Whether the content is meant for `holdfast apply`: it names no cluster and no members. */
export function hasGroupsOnly(raw: unknown): boolean {
  return isMap(raw) && !['cluster', 'members'].some((key) => key in raw);
}

/** A key that only the files of the early releases have (`conversion/README.md`), if the content has one. */
export function earlyKeyOf(raw: unknown): string | undefined {
  return isMap(raw) ? ['profile', 'times'].find((key) => key in raw) : undefined;
}

function readFile(
  source: Source,
  overrides: ConfigOverrides,
  conflicts: Fault['severity'],
): NodeConfig | null {
  const raw = source.value;
  if (!isMap(raw)) {
    const remedy = 'begin it with `groups:`, or let `holdfast init` write the file of a node';
    source.error('CONFIG_INVALID', [], 'the file has no keys at its top', remedy);
    return null;
  }
  if (hasGroupsOnly(raw)) {
    const remedy = 'for a file with groups only, run `holdfast apply -f FILE --dry-run`';
    source.error('CONFIG_INVALID', [], 'this file has no `members:`', remedy);
    return null;
  }
  const early = earlyKeyOf(raw);
  if (early !== undefined) {
    const remedy =
      "if this node's data are of that release too, run `holdfast cluster recover`; otherwise write `timeouts:`";
    const detail = `\`${early}\` is a key of a release before 0.1.0`;
    source.errorAtKey('CONFIG_UNKNOWN_KEY', [early], detail, remedy);
    return null;
  }
  const names = listAt(raw, 'members').map((member) => textAt(member, 'name') ?? '');
  const isSound = names.length > 0 && new Set(names.filter(isName)).size === names.length;
  const nodes = isSound ? names : null;
  const standIn = overrides.anyNode === true ? nodes?.[0] : undefined;
  const named = overrides.node ?? (textAt(raw, 'node') || standIn);
  const node = named !== undefined && checkNode(source, ['node'], named, nodes) ? named : undefined;
  if (named === undefined && isSound) {
    const detail = 'the file does not say which member this machine is';
    source.error('CONFIG_INVALID', ['node'], detail, 'add `node: NAME`, or use --node');
  }
  const here = onNode(source, [], raw, { node, keys: schemas.FILE_KEYS_PER_NODE });
  const file = readPart(source, [], here, schemas.fileSchema);
  const log = readLog(source, node, overrides);
  const sections = readSections(source);
  const uses = new Uses(source);
  const interconnects = readInterconnects(source, uses);
  const members = readMembers(source, uses, listAt(raw, 'members'), interconnects);
  if (file?.metrics !== undefined) {
    const { host, port } = file.metrics;
    uses.use('DUPLICATE_ADDRESS', 'address', `${host} port ${port}`, ['metrics']);
  }
  const groups = readGroups(source, uses, listAt(raw, 'groups'), nodes, conflicts);
  const volumes = readVolumes(source, uses, nodes);
  checkClaims(source, { members, groups, volumes }, conflicts);
  const timeouts = readTimeouts(source) ?? DEFAULT_TIMEOUTS;
  if (file === null || node === undefined) return null;
  const socketPath = overrides.socketPath ?? file.socket;
  checkSocketPath(source, socketPath);
  return {
    clusterId: file.cluster,
    node,
    dataDirectory: overrides.dataDirectory ?? file['data-directory'],
    socketPath,
    timeouts,
    interconnects: file.interconnects,
    members,
    groups,
    volumes,
    witness: file.witness,
    invited: file.invited || undefined,
    log,
    metrics: file.metrics,
    ...sections,
  };
}

/** Reads the optional sections that depend on no other part of the file. */
function readSections(source: Source) {
  const section = <S extends z.ZodType>(key: string, schema: S) => {
    const raw = valueAt(source.value, key);
    return raw === undefined ? undefined : (readPart(source, [key], raw, schema) ?? undefined);
  };
  const watchdog = section('watchdog', schemas.watchdogSchema);
  const operators = section('operators', schemas.operatorsSchema);
  const notifications = listAt(source.value, 'notifications').flatMap(
    (raw, at) => readPart(source, ['notifications', at], raw, schemas.notificationSchema) ?? [],
  );
  return {
    watchdog: watchdog && { device: watchdog.device, timeoutMs: watchdog.timeout },
    operators: operators && {
      adminGroup: operators['admin-group'] ?? null,
      readOnlyGroup: operators['read-only-group'] ?? null,
    },
    notifications: notifications.length === 0 ? undefined : notifications,
  };
}

function readLog(source: Source, node: NodeId | undefined, { logLevel }: ConfigOverrides) {
  const value = valueAt(source.value, 'log');
  if (value === undefined) return logLevel && { level: logLevel, file: null, trace: null };
  const keys = schemas.LOG_KEYS_PER_NODE;
  const own = isMap(value) ? onNode(source, ['log'], value, { node, keys }) : value;
  const log = readPart(source, ['log'], own, schemas.logSchema);
  if (log === null) return undefined;
  return { level: logLevel ?? log.level, file: log.file ?? null, trace: log.trace ?? null };
}

/** `sun_path` has 108 bytes with the closing zero (unix(7)); longer ones are cut or refused. */
const MAX_SOCKET_PATH_BYTES = 107;

function checkSocketPath(source: Source, path: string): void {
  if (Buffer.byteLength(path) <= MAX_SOCKET_PATH_BYTES) return;
  const detail = `the path of the socket is longer than ${MAX_SOCKET_PATH_BYTES} bytes`;
  source.error('CONFIG_INVALID', ['socket'], detail, 'choose a shorter path');
}

/** The map at `path` with `{per-node: {…}}` under `keys` replaced by the value of `node`. */
function onNode(
  source: Source,
  path: Path,
  raw: object,
  { node, keys }: { readonly node: NodeId | undefined; readonly keys: readonly string[] },
): object {
  return Object.fromEntries(
    Object.entries(raw).flatMap(([key, value]) => {
      if (!keys.includes(key) || !isPerNode(value)) return [[key, value]];
      const own = node === undefined ? undefined : value[PER_NODE][node];
      if (own !== undefined) return [[key, own]];
      if (node !== undefined) {
        const detail = `\`${key}\` has no value for ${node}`;
        source.error('CONFIG_INVALID', [...path, key, PER_NODE], detail, 'add one to `per-node`');
      }
      return [];
    }),
  );
}
