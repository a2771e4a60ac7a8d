/** What Holdfast does not have, and what to use instead. */
import { isSingle, isTrue, type Primitive } from './cib.ts';

/** Advice about one constraint, option or resource. */
export type Note = { readonly id: string; readonly advice: string };

const NO_PROMOTION =
  'Holdfast calls no `promote`. Run one instance, with its data on a `mirror` or a shared `disk`.';
const ONE_WRITER =
  'Only one node uses a disk. Mount it in one group, and share it with `nfs-export`.';

const ROUTED = 'Use a `floating-ip` with `routed: true`; see "Routed networks" in the manual.';

export const DISK_FENCE = /^fence_(scsi|mpath)$/;

/** By the last part of the agent's name. */
const AGENTS = [
  [/^drbd-attr$/, 'The cluster knows which legs of a `mirror` are current.'],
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

export const isDrbd = ({ agent }: Primitive): boolean => /^ocf:.*:drbd$/.test(agent);
export const isReplicatedPostgres = (primitive: Primitive): boolean =>
  primitive.within === 'promotable' &&
  isSingle(primitive) &&
  /^ocf:.*:pgsql(ms)?$/.test(primitive.agent);

/** Returns advice if the primitive cannot be translated, and null otherwise. */
export function adviceFor(primitive: Primitive): string | null {
  const { agent, within, meta, parameters } = primitive;
  const type = typeOf(primitive);
  if (within === 'bundle')
    return 'Holdfast has no bundles. Use a `container` with a `floating-ip`.';
  if (isDrbd(primitive))
    return isSingle(primitive) ? null : `A mirror has one primary. ${ONE_WRITER}`;
  if (within === 'promotable') return isReplicatedPostgres(primitive) ? null : NO_PROMOTION;
  const known = /^(ocf|stonith):/.test(agent) && AGENTS.find(([types]) => types.test(type));
  if (known) return known[1];
  if (isFenceDevice(primitive)) {
    return type.startsWith('fence_')
      ? null
      : 'Use a `power-fence` with a program of the package fence-agents.';
  }
  if (!/^(ocf|systemd|service|lsb):/.test(agent))
    return 'Use an `application` with `start` and `stop`.';
  if (/^\/dev\/md/.test(parameters['device'] ?? ''))
    return 'Holdfast cannot fence a software RAID. Put the data on a shared `disk`, or on a `mirror`.';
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
