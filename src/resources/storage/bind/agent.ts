/**
 * Agent `bind`: shows a directory of a group's file system or volume at a second place.
 *
 * A bind mount has no data of its own. The stop of its file system comes next, ends all users, and proves that the
 * device is free. Reference: mount(2), MS_BIND.
 */

import { join, relative } from 'node:path';
import type { Clock } from '../../../lib/clock.ts';
import { unmountDirectly } from '../../../linux/disk/mount-call.ts';
import {
  pinDirectory,
  pinMountPoint,
  requireSamePlace,
  trustedPath,
} from '../../../linux/host/trusted-path.ts';
import { isWithin, mountAt, mountOver, mounts } from '../../../linux/mounts.ts';
import type { Teardown } from '../../../linux/teardown.ts';
import { unmountLazily } from '../../../linux/undo.ts';
import { OK, type Outcome } from '../../agent.ts';
import { type Action, BaseAgent, keyOf } from '../../base-agent.ts';
import { besideContainers } from '../../container-volumes.ts';
import { failed, notRunning } from '../../outcome.ts';
import { misconfigured } from '../../parameters.ts';
import { resourceNamed } from '../devices.ts';
import { checkVacant, checkVisible } from '../filesystem/checks.ts';
import { LINUX } from '../host.ts';
import { mustRun } from '../layer.ts';
import type { MountPointLocks } from '../mount-point-locks.ts';
import { bindSchema } from './manifest.ts';

type BindAction = Action<typeof bindSchema>;
type BindOptions = { readonly clock: Clock; readonly mountPoints?: MountPointLocks | undefined };

export class BindAgent extends BaseAgent<typeof bindSchema> {
  protected readonly schema = bindSchema;
  readonly #clock: Clock;
  readonly #mountPoints: MountPointLocks | undefined;
  /** What each start has mounted or began to mount. The agent unmounts nothing else. */
  readonly #bound = new Map<string, { directory: string; device: string }>();

  constructor({ clock, mountPoints }: BindOptions) {
    super();
    this.#clock = clock;
    this.#mountPoints = mountPoints;
  }

  protected async onPreflight({ parameters }: BindAction): Promise<Outcome> {
    return await checkVacant(parameters.directory);
  }

  protected async onStart(action: BindAction): Promise<Outcome> {
    const { filesystem, subdirectory = '' } = action.parameters;
    const { type, parameters } = resourceNamed(filesystem, action, 'filesystem');
    const mountPoint =
      type === 'volume'
        ? action.volumeDirectories?.[String(parameters['volume'])]
        : parameters['directory'];
    const top = await trustedPath(String(mountPoint));
    const source = await trustedPath(join(top, subdirectory));
    const origin = mountOver(source, mounts());
    if (!isWithin(source, top)) throw misconfigured(action, 'subdirectory', `it is ${source}`);
    if (origin === null || !isWithin(origin.directory, top)) {
      return failed('MOUNT_FAILED', `nothing is mounted on ${top}`);
    }
    const directory = await trustedPath(action.parameters.directory);
    const root = join(origin.root, relative(origin.directory, source));
    const there = mountAt(directory);
    if (there !== null && (there.device !== origin.device || there.root !== root)) {
      return failed('FILESYSTEM_BUSY', `${there.source} is mounted on ${directory}`);
    }
    this.#bound.set(keyOf(action), { directory, device: origin.device });
    if (there !== null) return OK;
    const options = await besideContainers(action);
    await using from = await pinDirectory(join(top, subdirectory), {
      ...options,
      createMode: 0o755,
    });
    requireSamePlace(from, source);
    await this.#mountPoints?.makeWayFor(directory, action.resources);
    await using to = await pinMountPoint(action.parameters.directory, options);
    requireSamePlace(to, directory);
    const limit = { signal: action.signal, timeoutMs: action.startTimeoutMs };
    const argv = ['mount', '--no-canonicalize', '--bind', from.handle, to.handle];
    await mustRun(LINUX, 'MOUNT_FAILED', argv, limit);
    return OK;
  }

  /** It leaves a busy mount attached, because the file system's stop cannot find all users of a detached one. */
  protected async onStop(action: BindAction): Promise<Outcome> {
    const place = this.#placeOf(action);
    if (place === null || (await unmountDirectly(place))) return OK;
    // A volume stays mounted, so no later stop would remove the bind.
    if (resourceNamed(action.parameters.filesystem, action, 'filesystem').type === 'volume')
      return await this.onKill(action);
    return { ...OK, detail: `${place} is busy; the stop of its file system unmounts it` };
  }

  protected override async onKill(action: BindAction): Promise<Outcome> {
    const { signal, stopTimeoutMs: timeoutMs } = action;
    const place = this.#placeOf(action);
    if (place !== null) await unmountLazily(place, { clock: this.#clock, signal, timeoutMs });
    return OK;
  }

  protected async onMonitor(action: BindAction): Promise<Outcome> {
    const { directory } = action.parameters;
    // A restarted daemon knows no mount yet. Its start checks the mount that is there.
    const isKnown = this.#bound.has(keyOf(action));
    const place = isKnown ? this.#placeOf(action) : await trustedPath(directory);
    const found = place === null ? null : mountAt(place);
    if (found === null) return notRunning(`${directory} is not bound`);
    const visible = checkVisible(found);
    if (visible.status !== 0) return visible;
    return this.#mountPoints?.judge([{ ...action, parameters: { directory } }]) ?? OK;
  }

  protected onTeardown({ parameters }: BindAction): readonly Teardown[] {
    return [{ kind: 'unmount-lazily', path: parameters.directory }];
  }

  /** Null unless the agent's own mount is on top of its directory. */
  #placeOf(action: BindAction): string | null {
    const bound = this.#bound.get(keyOf(action));
    if (bound === undefined) return null;
    return mountAt(bound.directory)?.device === bound.device ? bound.directory : null;
  }
}
