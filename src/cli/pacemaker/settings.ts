/** Names the settings of a translated primitive, and those of the cluster, that the file does not carry. */
import { type Cib, isFalse, isTrue, type Primitive } from './cib.ts';
import { millisOf, readMillis, remarkOnDuration } from './durations.ts';
import { below, idOf } from './element.ts';
import { droppedFenceParameters } from './fence-devices.ts';
import { limitsRestarts } from './policy.ts';
import type { Translation } from './resources.ts';
import type { Note } from './unsupported.ts';

/** The meta-attributes that the file carries, or that get advice of their own if they have any effect. */
const KNOWN_META = [
  'allow-migrate',
  'clone-max',
  'critical',
  'globally-unique',
  'is-managed',
  'maintenance',
  'master-max',
  'notify',
  'priority',
  'promotable',
  'promoted-max',
  'remote-node',
  'resource-stickiness',
  'target-role',
];

const KNOWN_OF_OPERATIONS = [
  'enabled',
  'id',
  'interval',
  'name',
  'OCF_CHECK_LEVEL',
  'on-fail',
  'role',
  'timeout',
];

export const notCarried = (names: Iterable<string>): string =>
  `These attributes are not carried over: ${[...new Set(names)].join(', ')}.`;

function leftOut(primitive: Primitive): readonly string[] {
  const { meta, operations, within } = primitive;
  const carried = new Set(KNOWN_META);
  if (limitsRestarts(primitive)) carried.add('migration-threshold').add('failure-timeout');
  if (within !== 'clone' && meta['clone-max'] !== '2') carried.delete('clone-max');
  if (!/^(started|stopped|master|promoted)$/i.test(meta['target-role'] ?? ''))
    carried.delete('target-role');
  const ofOperations = operations
    .flatMap(Object.keys)
    .filter((name) => !KNOWN_OF_OPERATIONS.includes(name));
  return [...Object.keys(meta).filter((name) => !carried.has(name)), ...ofOperations];
}

/** An operation without any time is named too, unless every resource has it. */
function timesOf(operations: Primitive['operations']): readonly string[] {
  return operations.flatMap((op) => {
    const keys = ['interval', 'timeout'].filter((key) => readMillis(op[key] ?? '0') !== 0);
    if (keys.length > 0) return keys.map((key) => `op ${op['name']} ${key}`);
    return /^(start|stop|monitor)$/.test(op['name'] ?? '') ? [] : [`op ${op['name']}`];
  });
}

/** The durations that the file should carry, each with its name. */
function remarksOnDurations(primitive: Primitive, translation: Translation | undefined) {
  const { meta, parameters } = primitive;
  const ofOperations = (translation?.timed ?? []).flatMap((op) =>
    ['interval', 'timeout'].map((key) => remarkOnDuration(`op ${op['name']} ${key}`, op[key])),
  );
  const ofFence = translation ? [] : ['pcmk_off_timeout', 'pcmk_reboot_timeout'];
  return [
    ...ofOperations,
    ...ofFence.map((key) => remarkOnDuration(key, parameters[key])),
    limitsRestarts(primitive) && remarkOnDuration('failure-timeout', meta['failure-timeout']),
  ];
}

/** A primitive without a translation is a fence device. */
export function notesFor(
  primitive: Primitive,
  translation: Translation | undefined,
): readonly Note[] {
  const { id, meta, operations } = primitive;
  const type = translation?.resource.type ?? 'power-fence';
  const timed = translation?.timed ?? [];
  const hasCheckLevel = operations.some(
    (op) => Number(op['OCF_CHECK_LEVEL']) > 0 && (type !== 'ocf' || !timed.includes(op)),
  );
  const dropped = [
    ...(translation?.dropped ?? droppedFenceParameters(primitive)),
    ...(hasCheckLevel && type !== 'ocf' ? ['OCF_CHECK_LEVEL'] : []),
  ];
  const stopped =
    'Pacemaker keeps it stopped, but `apply` starts it. Delete it, or use `holdfast stop`.';
  const left = [
    ...leftOut(primitive),
    ...(hasCheckLevel && type === 'ocf' ? ['OCF_CHECK_LEVEL'] : []),
    ...timesOf(operations.filter((op) => !timed.includes(op))),
    ...timed
      .filter((op) => op['name'] !== 'monitor' && millisOf(op['interval']))
      .map((op) => `op ${op['name']} interval`),
  ];
  const all = [
    /^stopped$/i.test(meta['target-role'] ?? '') && stopped,
    (isFalse(meta['is-managed']) || isTrue(meta['maintenance'])) &&
      'It is unmanaged. Use `holdfast maintenance --group`.',
    isTrue(meta['allow-migrate']) && 'Holdfast has no live migration. A move stops and starts it.',
    meta['remote-node'] && 'Holdfast runs no resources inside a guest. Let the guest start them.',
    operations.some((op) => /^(?!restart)./.test(op['on-fail'] ?? '')) &&
      'Instead of `on-fail`, use `restarts` and `failovers`.',
    translation?.remark,
    left.length > 0 && notCarried(left),
    ...remarksOnDurations(primitive, translation),
    dropped.length > 0 && `A ${type} does not take ${dropped.join(', ')}.`,
  ];
  return all.flatMap((advice) => (advice ? { id, advice } : []));
}

/** Options of the cluster and of its nodes that the file does not carry. */
export function clusterNotes({ configuration, properties, nodes }: Cib): readonly Note[] {
  const note = (applies: unknown, id: string, advice: string) => (applies ? [{ id, advice }] : []);
  const ifSet = (id: string, advice: string) => note(isTrue(properties[id]), id, advice);
  const ignoresQuorum = (properties['no-quorum-policy'] ?? 'stop') !== 'stop';
  return [
    note(nodes.length === 2, 'two nodes', 'Two servers need a witness or a third node.'),
    note(ignoresQuorum, 'no-quorum-policy', 'Without a majority, no node serves.'),
    ifSet('maintenance-mode', 'Use `holdfast maintenance --cluster`.'),
    ifSet('stop-all-resources', 'Use `holdfast standby --cluster`.'),
    note(
      below(configuration, 'acls', '*')[0],
      'acls',
      'Use `admin-group`, `read-only-group` and dashboard accounts.',
    ),
    ...below(configuration, 'alerts', 'alert').map((element) =>
      note(true, idOf(element), "Use `notifications:` in the node's file."),
    ),
    ...nodes.map(({ name, attributes }) =>
      note(isTrue(attributes['standby']), name, 'Use `holdfast standby NODE`.'),
    ),
  ].flat();
}
