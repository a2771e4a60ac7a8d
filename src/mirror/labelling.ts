/** Decides whether a disk may get a new label. This is the only write of Holdfast to a disk that is no leg yet. */
import { currentLegs, type HasMirrors, legOf, mirrorWithId } from '../cluster/mirror.ts';
import { SMALLEST_LEG_BYTES } from './geometry.ts';
import type { Label } from './label.ts';
import type { MirrorProblem } from './leg-state.ts';
import type { Disk } from './port.ts';

/**
 * @param label the one that it would get
 * @returns null if nothing speaks against it
 */
export function refusalOfLabel(
  device: string,
  disk: Omit<Disk, 'generation' | 'era'>,
  label: Label,
  state: HasMirrors,
): MirrorProblem | null {
  const misfit = whyUnfit(device, disk, label);
  if (misfit !== null) return misfit;
  const found = disk.label;
  if (found === null) return disk.isBlank ? null : hasData(`${device} is not empty`);
  const known = mirrorWithId(state, found.mirror);
  if (known !== null && legOf(known.mirror, found.node)?.id === found.leg)
    return isLeg(`${device} is the leg of ${known.key} on ${found.node}`);
  if (found.cluster !== label.cluster)
    return hasData(`${device} is a leg in cluster ${found.cluster}`);
  // An earlier attempt has only written its label. Or this mirror has replaced the disk once, and has a current leg.
  const isSuperseded =
    known?.mirror.id === label.mirror &&
    currentLegs(known.mirror).some((node) => node !== label.node);
  return disk.isBlank || isSuperseded ? null : hasData(`${device} has the data of a mirror`);
}

/** Null: the sizes of the disk suit this label, whatever the disk holds now. */
export function whyUnfit(
  device: string,
  { bytes, blockBytes }: Pick<Disk, 'bytes' | 'blockBytes'>,
  label: Label,
): MirrorProblem | null {
  const leastBytes = Math.max(label.legBytes, SMALLEST_LEG_BYTES);
  if (bytes < leastBytes)
    return unfit(`${device} has ${bytes} bytes, and a leg needs ${leastBytes}`);
  if (blockBytes === label.blockBytes) return null;
  return unfit(
    `${device} has blocks of ${blockBytes} bytes, and the other leg of ${label.blockBytes}`,
  );
}

const unfit = (detail: string): MirrorProblem => ({ code: 'MIRROR_DISK_UNFIT', detail });
const isLeg = (detail: string): MirrorProblem => ({ code: 'MIRROR_DISK_IS_LEG', detail });
const hasData = (detail: string): MirrorProblem => ({ code: 'MIRROR_DISK_HAS_DATA', detail });
