/**
 * Turns a committed definition back into the keys and values of a file, for `holdfast show` and `holdfast apply`.
 * Reading the result gives the same definition again.
 */
import { isDeepStrictEqual } from 'node:util';
import {
  DEFAULT_FAILURE_THRESHOLD,
  type GroupDefinition,
  type ResourceDefinition,
  type VolumeDefinition,
} from '../cluster/definition.ts';
import { DEFAULT_POLICY, type GroupPolicy, policyOf } from '../cluster/policy.ts';
import { writtenDuration as duration } from '../lib/duration.ts';
import type { ActionTimeouts } from '../resources/manifest.ts';
import { MANIFESTS } from '../resources/manifests.ts';
import { asWritten } from '../resources/programs/values.ts';
import { VOLUME_DISK } from '../resources/storage/disk/manifest.ts';
import { needsOf } from './order.ts';
import { isParameter, isPerNode, PER_NODE } from './resources.ts';
import { isMap, pick } from './shape.ts';

type Written = Record<string, unknown>;

/** Leaves out policy, needs and timeouts that equal their defaults, unless `defaults` is set. */
export function writtenGroup(definition: GroupDefinition, { defaults = false } = {}) {
  const own = (all: Written, usual: Written): Written => (defaults ? all : unusual(all, usual));
  const resources = definition.resources.map((resource, at) => {
    const { name, type, needs, failureThreshold = DEFAULT_FAILURE_THRESHOLD } = resource;
    const timeouts = MANIFESTS.get(type)?.timeouts;
    const common = {
      needs,
      ...writtenTimeouts(resource),
      'failure-threshold': failureThreshold,
      critical: resource.critical ?? true,
    };
    const usual = {
      needs: needsOf(resource, definition.resources.slice(0, at)),
      ...(timeouts && writtenTimeouts(timeouts)),
      'failure-threshold': DEFAULT_FAILURE_THRESHOLD,
      critical: true,
    };
    const files = resource.files && { files: resource.files };
    return { name, type, ...writtenParameters(resource), ...files, ...own(common, usual) };
  });
  const { group: name, preferred } = definition;
  const policy = own(writtenPolicy(policyOf(definition)), writtenPolicy(DEFAULT_POLICY));
  return { name, ...own({ preferred }, { preferred: [] }), ...policy, resources };
}

export function writtenVolume({
  volume,
  disk,
  filesystem,
  interconnect,
  nodes,
  onExpulsion,
  encrypt,
}: VolumeDefinition) {
  return {
    name: volume,
    disk: writtenParameters(disk),
    'cluster-filesystem': unusual(filesystem, { options: [] }),
    interconnect,
    ...unusual({ nodes, 'on-expulsion': onExpulsion }, { nodes: [], 'on-expulsion': 'wait' }),
    ...(encrypt === false && { encrypt }),
    ...unusual(
      writtenTimeouts(disk),
      writtenTimeouts({ ...VOLUME_DISK.timeouts, stopTimeoutMs: disk.stopTimeoutMs }),
    ),
  };
}

function unusual(all: Written, usual: Written): Written {
  return pick(all, (key) => !isDeepStrictEqual(all[key], usual[key]));
}

const writtenTimeouts = (timeouts: ActionTimeouts): Written => ({
  'start-timeout': duration(timeouts.startTimeoutMs),
  'stop-timeout': duration(timeouts.stopTimeoutMs),
  'monitor-interval': duration(timeouts.monitorIntervalMs),
  'monitor-timeout': duration(timeouts.monitorTimeoutMs),
});

function writtenPolicy({
  restarts,
  failovers,
  diskTimeoutMs,
  waitsForLease,
  failback: back,
  budgetsMs,
  ...plain
}: GroupPolicy) {
  const clock = (minute: number) => new Date(minute * 60_000).toISOString().slice(11, 16);
  return {
    restarts: { count: restarts.count, within: duration(restarts.windowMs) },
    failovers: { count: failovers.count ?? undefined, within: duration(failovers.windowMs) },
    'disk-timeout': duration(diskTimeoutMs),
    'wait-for-lease': waitsForLease,
    failback: typeof back === 'string' ? back : `${clock(back.fromMinute)}-${clock(back.toMinute)}`,
    ...plain,
    budgets: Object.fromEntries(Object.entries(budgetsMs).map(([key, ms]) => [key, duration(ms)])),
  };
}

function writtenParameters({ type, parameters }: ResourceDefinition): Written {
  const written: Written = {};
  for (const [stored, value] of Object.entries(parameters)) {
    const [key = '', node] = stored.split('@');
    const isDevices = type === 'power-fence' && Array.isArray(value);
    const shown = isDevices ? value.map(writtenDevice) : asWritten(key, value);
    const others = isPerNode(written[key]) ? written[key][PER_NODE] : {};
    written[key] = node === undefined ? shown : { [PER_NODE]: { ...others, [node]: shown } };
  }
  return written;
}

function writtenDevice(json: string): Written {
  const { delayMs, retryDelayMs, timeoutMs, ...plain } = JSON.parse(json);
  const delay = delayMs > 0 ? duration(delayMs) : undefined;
  return { ...plain, delay, 'retry-delay': duration(retryDelayMs), timeout: duration(timeoutMs) };
}

/** One line for each value that differs. The lines may hold passwords: never log or commit them. */
export function changedValues(before: GroupDefinition, after: GroupDefinition): readonly string[] {
  const { resources: old, ...oldGroup } = writtenGroup(before, { defaults: true });
  const { resources: now, ...newGroup } = writtenGroup(after, { defaults: true });
  const [oldNames = [], newNames = []] = [old, now].map((all) => all.map(({ name }) => name));
  const resources = [...new Set([...newNames, ...oldNames])].flatMap((name) => {
    const [was, is] = [old, now].map((all) => all.find((resource) => resource.name === name));
    const lines =
      was && is ? differences(was, is) : [`${is ? 'new' : 'removed'}, ${(is ?? was)?.type}`];
    if (!was || !is)
      lines.push(...differences(was && pick(was, isParameter), is && pick(is, isParameter)));
    return lines.map((line) => `resource ${name}: ${line}`);
  });
  const order = resources.length > 0 ? [] : differences(oldNames, newNames, ['resources']);
  return [...differences(oldGroup, newGroup), ...order, ...resources];
}

function differences(old: unknown, now: unknown, path: readonly string[] = []): string[] {
  if (isDeepStrictEqual(old, now)) return [];
  const table = (value: unknown = {}) =>
    Array.isArray(value) && value.some(isMap) ? { ...value } : value;
  const [a, b] = [table(old), table(now)];
  if (isMap(a) && isMap(b)) {
    return Object.keys({ ...a, ...b }).flatMap((key) =>
      differences(a[key], b[key], [...path, key]),
    );
  }
  return [`${path.join('.')}: ${valueText(old)} → ${valueText(now)}`];
}

function valueText(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(valueText).join(', ')}]`;
  return JSON.stringify(value)?.replace(/^"([\w./:@=-]+)"$/, '$1') ?? '(not set)';
}
