/** What Holdfast does not have, and what to use instead. */
import { type Cib, isFalse, isTrue, millisOf, type Primitive } from './cib.ts';
import { below, idOf } from './element.ts';

/** Advice about one constraint, option or resource. */
export type Note = { readonly id: string; readonly advice: string };

const NO_REPLICATION =
  'Holdfast does not replicate data. Put the data on a shared `disk`, and run one instance.';
const ONE_WRITER =
  'Only one node uses a disk. Mount it in one group, and share it with `nfs-export`.';

const ROUTED = 'Use a `floating-ip` with `routed: true`; see "Routed networks" in the manual.';

export const DISK_FENCE = /^fence_(scsi|mpath)$/;

/** By the last part of the agent's name. */
const AGENTS = [
  [/^drbd$/, NO_REPLICATION],
  [/^(controld|dlm|o2cb|clvmd?|cmirrord|lvmlockd|EvmsSCC|Evmsd|CTDB)$/, ONE_WRITER],
  [/^(pingd?|ethmonitor)$/, 'Give the floating-ip a `gateway`, and `gateway-loss: move`.'],
  [/^remote$/, 'Holdfast has no remote nodes. Add the machine with `holdfast invite --learner`.'],
  [
    /^(attribute|SysInfo|Health\w+|NodeUtilization)$/,
    'Nodes have no attributes. Use `only`, `never` and `capacity`.',
  ],
  [/^(ClusterMon|MailTo)$/, "Use `notifications:` in the node's file."],
  [DISK_FENCE, 'A `disk` resource does its work. Check that each group has all its disks.'],
  [/^(sfex|sg_persist|mpathpersist|scsi2reservation)$/, 'Every `disk` is fenced by a reservation.'],
  [
    /^(fence_(sbd|watchdog)|external\/sbd)$/,
    "Give each group a `disk` or a `power-fence`. For the reset, set `watchdog:` in the node's file.",
  ],
  [/^fence_kdump$/, 'A `disk` is fenced without a reset, so a crash dump can finish.'],
  [/^iscsi$/, 'Log in to the storage on every node at boot. A standby node must see the disk.'],
  [/^crypt$/, 'Put a `luks` resource between the disk and the file system.'],
  [/^(azure-lb|gcp-ilb)$/, `Its port would stay open on a node that has lost its lease. ${ROUTED}`],
  [
    /^(\w+-vpc-move-(ip|route|vip)|ocivip|powervs-(move-ip|subnet))$/,
    `No lease would guard the address that it adds. ${ROUTED}`,
  ],
  [/^aws(eip|vip)$/, `Its late stop could take the address from the next owner. ${ROUTED}`],
  [/^nfsnotify$/, 'An `nfs-server` notifies its clients itself.'],
  [/^IPsrcaddr$/, 'Add a `route` with the floating address as `source`.'],
  [
    /^(docker|podman)$/,
    'Use a `container`, which ends with the lease: `holdfast recipe container`.',
  ],
] as const;

export const typeOf = ({ agent }: Primitive): string => agent.slice(agent.lastIndexOf(':') + 1);
export const isFenceDevice = ({ agent }: Primitive): boolean => agent.startsWith('stonith:');

/** Returns advice if the primitive cannot be translated, and null otherwise. */
export function adviceFor(primitive: Primitive): string | null {
  const { agent, within, meta, parameters } = primitive;
  const type = typeOf(primitive);
  if (within === 'bundle')
    return 'Holdfast has no bundles. Use a `container` with a `floating-ip`.';
  if (within === 'promotable') return `It has a promoted role. ${NO_REPLICATION}`;
  const known = /^(ocf|stonith):/.test(agent) && AGENTS.find(([types]) => types.test(type));
  if (known) return known[1];
  if (isFenceDevice(primitive)) {
    return type.startsWith('fence_')
      ? null
      : 'Use a `power-fence` with a program of the package fence-agents.';
  }
  if (!/^(ocf|systemd|service|lsb):/.test(agent))
    return 'Use an `application` with `start` and `stop`.';
  if (/^\/dev\/(drbd|md)/.test(parameters['device'] ?? '')) return NO_REPLICATION;
  if (/^(gfs2?|ocfs2)$/.test(parameters['fstype'] ?? '')) return ONE_WRITER;
  if (within === null) return null;
  if (/^(Filesystem|LVM|exportfs|nfsserver)/.test(type))
    return `${ONE_WRITER} Put network mounts into fstab.`;
  if (/^IP(v6)?addr/.test(type))
    return 'One node answers an address. Use a `floating-ip` with a load balancer.';
  if (isTrue(meta['globally-unique']) || isTrue(meta['notify'])) {
    return "Its instances need Pacemaker's numbers or notifications. Define one group for each instance.";
  }
  return null;
}

/** The meta-attributes that the file carries, or that get advice of their own if they have any effect. */
const KNOWN_META = [
  'allow-migrate',
  'clone-max',
  'critical',
  'description',
  'globally-unique',
  'is-managed',
  'maintenance',
  'notify',
  'priority',
  'promotable',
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

function leftOut(meta: Primitive['meta'], operations: Primitive['operations']): readonly string[] {
  const hasLimit = !isFalse(meta['critical']) && 'migration-threshold' in meta;
  const carried = [...KNOWN_META, ...(hasLimit ? ['migration-threshold', 'failure-timeout'] : [])];
  const ofOperations = operations
    .flatMap(Object.keys)
    .filter((name) => !KNOWN_OF_OPERATIONS.includes(name));
  return [...Object.keys(meta).filter((name) => !carried.includes(name)), ...new Set(ofOperations)];
}

function timesOf(operations: Primitive['operations']): readonly string[] {
  const names = operations
    .filter((op) => !isFalse(op['enabled']))
    .flatMap((op) =>
      ['interval', 'timeout']
        .filter((key) => millisOf(op[key]))
        .map((key) => `op ${op['name']} ${key}`),
    );
  return [...new Set(names)];
}

/** Settings of a translated primitive that the file does not carry. It carries the times of the operations `timed`. */
export function notesFor(
  { id, meta, operations, hasRules }: Primitive,
  timed: Primitive['operations'],
): readonly Note[] {
  const stopped =
    'Pacemaker keeps it stopped, but `apply` starts it. Delete it, or use `holdfast stop`.';
  const left = [
    ...leftOut(meta, operations),
    ...timesOf(operations.filter((op) => !timed.includes(op))),
  ];
  const all = [
    /^stopped$/i.test(meta['target-role'] ?? '') && stopped,
    (isFalse(meta['is-managed']) || isTrue(meta['maintenance'])) &&
      'It is unmanaged. Use `holdfast maintenance --group`.',
    isTrue(meta['allow-migrate']) && 'Holdfast has no live migration. A move stops and starts it.',
    meta['remote-node'] && 'Holdfast runs no resources inside a guest. Let the guest start them.',
    operations.some((op) => /^(?!restart)./.test(op['on-fail'] ?? '')) &&
      'Instead of `on-fail`, use `restarts` and `failovers`.',
    left.length > 0 && `These attributes are not carried over: ${left.join(', ')}.`,
    hasRules &&
      'Settings with a rule are left out. Use `per-node` for values that differ between nodes.',
  ];
  return all.flatMap((advice) => (advice ? { id, advice } : []));
}

/** Options of the cluster and of its nodes that the file does not carry. */
export function clusterNotes({ configuration, properties, nodes }: Cib): readonly Note[] {
  const note = (applies: unknown, id: string, advice: string) => (applies ? [{ id, advice }] : []);
  const ifSet = (id: string, advice: string) => note(isTrue(properties[id]), id, advice);
  const ignoresQuorum = /^(ignore|freeze)$/.test(properties['no-quorum-policy'] ?? '');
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
