/**
 * The command lines of the three container engines. Pure.
 *
 * Reference: podman-run(1), docker-run(1), ctr(8).
 */
import type { z } from 'zod';
import type { containerSchema } from './manifest.ts';
import { withoutMapping, writtenMappings } from './mappings.ts';

type Command = readonly string[];
export type ContainerParameters = z.output<typeof containerSchema>;

export type Container = ContainerParameters & {
  readonly name: string;
  /** The cgroup of the resource, directly below the root of the hierarchy. */
  readonly slice: string;
  /** What `Engine.info` has printed. */
  readonly info: string;
  readonly variablesFile: string;
};

export type Engine = {
  /** Succeeds if the engine answers. */
  readonly info: Command;
  pull(image: string): Command;
  /**
   * Stays in the foreground, prints the container's output, and ends with the container's status. The end deletes the
   * container's layer and its anonymous volumes, so check first that those are disposable (`stranded.ts`).
   */
  run(container: Container): Command;
  /** Succeeds once the container has a process. */
  exists(name: string): Command;
  /** Sends the stop signal. Holdfast decides itself when to kill. */
  stop(container: Container): Command;
  /** These commands free the name, and delete no volume. Each may fail if there is nothing to remove. */
  remove(name: string): readonly Command[];
};

/** Docker does not wait for a removal that `--rm` has begun, and the name is taken until that one ends. */
export const STILL_REMOVING = /removal of container \S+ is already in progress/;

const NO_KILL_SECONDS = '1000000';

/** The disposable directories that need a place to write. */
function scratchOf(container: Container): readonly string[] {
  return withoutMapping(container.disposable ?? [], writtenMappings(container));
}

/** Podman and Docker share these arguments. */
function runArguments(container: Container): Command {
  const { name, image, command = [], volumes = [], options = [] } = container;
  const signal = container['stop-signal'];
  return [
    '--rm',
    '--pull=never',
    `--name=${name}`,
    `--env-file=${container.variablesFile}`,
    ...(options.some((word) => /^--net(work)?(=|$)/.test(word)) ? [] : ['--network=host']),
    ...(signal === undefined ? [] : [`--stop-signal=${signal}`]),
    ...[...volumes, ...scratchOf(container)].map((volume) => `--volume=${volume}`),
    ...options,
    image,
    ...command,
  ];
}

const podman: Engine = {
  info: ['podman', 'version'],
  pull: (image) => ['podman', 'pull', '--quiet', image],
  run: (container) => [
    'podman',
    '--cgroup-manager=cgroupfs',
    'run',
    '--sdnotify=ignore',
    // If its monitor process was killed, a container needs this second attempt to remove it.
    '--replace',
    '--cgroups=no-conmon',
    `--cgroup-parent=/${container.slice}/podman`,
    ...runArguments(container),
  ],
  exists: (name) => ['podman', 'wait', '--condition=running', '--interval=20ms', name],
  stop: ({ name }) => ['podman', 'stop', '-t', NO_KILL_SECONDS, name],
  remove: (name) => [['podman', 'rm', '--force', '--time=0', name]],
};

const docker: Engine = {
  info: ['docker', 'info', '--format={{.CgroupDriver}}'],
  pull: (image) => ['docker', 'pull', '--quiet', image],
  run: (container) => [
    'docker',
    'run',
    // Docker's driver `systemd` takes the name of a unit, and `cgroupfs` takes a path.
    `--cgroup-parent=${container.info === 'systemd' ? '' : '/'}${container.slice}`,
    ...runArguments(container),
  ],
  exists: (name) => ['docker', 'top', name],
  stop: ({ name }) => ['docker', 'stop', '-t', NO_KILL_SECONDS, name],
  remove: (name) => [['docker', 'rm', '--force', name]],
};

function containerdRun(container: Container): Command {
  const { name, slice, image, variablesFile, command = [], volumes = [], options = [] } = container;
  // A tmpfs hides what the image has there, so a writable layer is better.
  const scratch = options.includes('--read-only') ? scratchOf(container) : [];
  return [
    'ctr',
    'run',
    '--rm',
    `--cgroup=/${slice}/container`,
    `--env-file=${variablesFile}`,
    ...(options.includes('--cni') ? [] : ['--net-host']),
    // The runtime mounts in this order, and a volume may lie inside a disposable directory.
    ...scratch.map((target) => `--mount=type=tmpfs,src=tmpfs,dst=${target}`),
    ...volumes.map((volume) => {
      const [source, target, modes = 'rw'] = volume.split(':');
      return `--mount=type=bind,src=${source},dst=${target},options=rbind:${modes.replaceAll(',', ':')}`;
    }),
    ...options,
    image,
    name,
    ...command,
  ];
}

const containerd: Engine = {
  info: ['ctr', 'version'],
  pull: (image) => ['ctr', 'images', 'pull', image],
  run: containerdRun,
  exists: (name) => ['ctr', 'tasks', 'ps', name],
  stop: ({ name, 'stop-signal': signal }) => [
    'ctr',
    'tasks',
    'kill',
    ...(signal === undefined ? [] : [`--signal=${signal}`]),
    name,
  ],
  remove: (name) => [
    ['ctr', 'tasks', 'delete', '--force', name],
    ['ctr', 'containers', 'delete', name],
    ['ctr', 'snapshots', 'delete', name],
  ],
};

export function engineOf({ engine = 'podman' }: ContainerParameters): Engine {
  return { podman, docker, containerd }[engine];
}
