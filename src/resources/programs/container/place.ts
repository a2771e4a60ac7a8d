/**
 * The name, the cgroup and the files of a container. They follow from the resource, so a new daemon finds them.
 *
 * The cgroup is a slice at the top of the hierarchy, because Docker under systemd accepts only a slice.
 *
 * Reference: systemd.slice(5).
 */
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { HoldfastError } from '../../../lib/error.ts';
import { mkdir, writeFile } from '../../../linux/files.ts';
import { createCgroup, mountedHierarchy } from '../../../linux/process/cgroup.ts';
import { limitTasks, PERCENT_FOR_ONE } from '../../../linux/process/task-limits.ts';
import { homeOf } from '../process-home.ts';

const UNITS = '/run/systemd/system';
const FILES = '/run/holdfast/containers';
/** With default dependencies, a shutdown would end the container before Holdfast has stopped its group. */
const SLICE_UNIT = `[Unit]
Description=A container of Holdfast
DefaultDependencies=no
[Slice]
TasksMax=${PERCENT_FOR_ONE}%
`;

export type Place = ReturnType<typeof placeOf>;

let hierarchy: string | null = null;

export function placeOf(resource: Parameters<typeof homeOf>[0]) {
  // A dash would nest the slice, and containerd limits the length. The hash keeps all resources apart.
  const readable = `${resource.group}_${resource.name}`.slice(0, 48);
  const unique = hash('sha256', homeOf(resource).cgroup).slice(0, 12);
  const name = `holdfast_${readable}_${unique}`.replace(/[\W_]+/g, '_');
  const slice = `${name}.slice`;
  hierarchy ??= mountedHierarchy();
  const cgroup = join(hierarchy ?? '/sys/fs/cgroup', slice);
  return { name, slice, cgroup, variablesFile: join(FILES, name) };
}

/**
 * Makes the cgroup, and limits its tasks if the kernel can. systemd reads the slice's unit only if Docker asks for it.
 *
 * @throws HoldfastError CGROUP_FAILED
 */
export function makeCgroup({ cgroup }: Place): void {
  createCgroup(cgroup);
  if (existsSync(join(cgroup, 'pids.max'))) limitTasks(dirname(cgroup), cgroup);
}

/**
 * The variables go through a file, because every user can read a command line.
 *
 * @throws HoldfastError COMMAND_NOT_STARTED
 */
export async function writeFiles(place: Place, variables: string): Promise<void> {
  try {
    if (existsSync(UNITS)) await writeFile(join(UNITS, place.slice), SLICE_UNIT);
    await mkdir(FILES, { recursive: true });
    await writeFile(place.variablesFile, variables, { mode: 0o600 });
  } catch (cause) {
    throw new HoldfastError('COMMAND_NOT_STARTED', { reason: String(cause) }, { cause });
  }
}
