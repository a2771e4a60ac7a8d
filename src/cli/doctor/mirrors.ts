/** Checks what this node needs for its legs: the kernel, the programs, and each disk with its label. */
import {
  isMirror,
  legDevices,
  type MirrorName,
  mirrorKey,
  mirrorOf,
} from '../../cluster/mirror.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { HoldfastError } from '../../lib/error.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import { monotonicClock as clock } from '../../linux/clock.ts';
import { withDeadline } from '../../linux/deadline.ts';
import { readDisk } from '../../mirror/kernel/leg-disk.ts';
import { whatIsMissing } from '../../mirror/kernel/requirements.ts';
import { labelOf, whyOtherLeg } from '../../mirror/label.ts';
import type { Disk } from '../../mirror/port.ts';
import type { Defined } from './disks.ts';
import { type Finding, type Findings, findingsOf } from './finding.ts';

type Leg = { readonly name: MirrorName; readonly device: string };
type Log = Pick<ClusterState, 'mirrors'>;

export type LegMachine = {
  isRoot(): boolean;
  whatIsMissing(): Promise<string | null>;
  readDisk(device: string): Promise<Disk>;
};

const THIS_MACHINE: LegMachine = {
  isRoot: () => process.getuid?.() === 0,
  whatIsMissing,
  readDisk,
};
const READ_LIMIT_MS = 5_000;

const { good, unknown, warning, failure } = findingsOf('mirrors');

/** @param log null: no daemon answers */
export async function examineMirrors(
  defined: Defined,
  log: Log | null,
  machine = THIS_MACHINE,
): Promise<Findings> {
  const legs = defined.groups.flatMap(({ group, resources }) =>
    resources.filter(isMirror).flatMap((resource): readonly Leg[] => {
      const device = legDevices(resource).get(defined.node);
      return device === undefined ? [] : [{ name: { group, resource: resource.name }, device }];
    }),
  );
  if (legs.length === 0) return [];
  if (!machine.isRoot()) return [unknown('the legs are not checked', 'run this as root')];
  const missing = await machine.whatIsMissing();
  const found = [
    missing === null
      ? good('this machine has the kernel modules and programs of a mirror')
      : failure(`a mirror needs ${missing}`, 'install or load it on this node'),
  ];
  for (const leg of legs) {
    const disk = await read(machine, leg.device);
    found.push(
      typeof disk === 'string'
        ? failure(`${mirrorKey(leg.name)}: ${disk}`, PROBLEMS.MIRROR_LEG_UNREADABLE.remedy)
        : checkLeg(defined, leg, disk, log),
    );
  }
  return found;
}

/** Returns the disk, or why it cannot be read. */
async function read(machine: LegMachine, device: string): Promise<Disk | string> {
  try {
    return await withDeadline<Disk | string>({
      clock,
      timeoutMs: READ_LIMIT_MS,
      work: () => machine.readDisk(device),
      late: () => `${device} does not answer`,
    });
  } catch (error) {
    if (error instanceof HoldfastError) return String(error.context['detail'] ?? error.message);
    throw error;
  }
}

function checkLeg(defined: Defined, { name, device }: Leg, disk: Disk, log: Log | null): Finding {
  const { clusterId, node } = defined;
  const about = `${mirrorKey(name)}: ${device}`;
  if (log === null)
    return unknown(`${about} can be read; its label is not checked`, 'start the daemon');
  const mirror = mirrorOf(log, name);
  if (mirror === null) {
    return disk.isBlank
      ? warning(`${about} is empty, and no leg yet`, `run \`holdfast mirror create ${name.group}\``)
      : failure(
          `${about} holds data that the cluster does not know`,
          PROBLEMS.MIRROR_NOT_CREATED.remedy,
        );
  }
  const expected = labelOf(clusterId, mirror, node);
  const why = expected === null ? 'is no leg yet' : whyOtherLeg(disk.label, expected);
  if (why === null) return good(`${about} has the label of this leg`);
  const replace = `holdfast mirror replace ${name.group} ${node}`;
  return failure(
    `${about} ${why}`,
    `check the path in \`legs\`; for a new disk, run \`${replace}\``,
  );
}
