/**
 * The drop-in that a unit has while this node owns it. It lies below /run, so a reboot removes it.
 *
 * An operator or a package may restart the unit, and the daemon is not asked. So the unit itself checks what the daemon
 * checks before a start: that the lease has not lapsed (P5), and that its file systems have lost no write (P3).
 *
 * Reference: systemd.unit(5), systemd.service(5), syncfs(2).
 */
import { dirname, join } from 'node:path';
import { withNeeds } from '../../../cluster/dependencies.ts';
import { STORAGE_PAUSE_MS } from '../../../lib/storage-pause.ts';
import { mkdir, readFile, rm, writeFile } from '../../../linux/files.ts';
import { syncCommand } from '../../../linux/process/portable-commands.ts';
import { removeDropIn } from '../../../linux/undo.ts';
import { isStorage } from '../../verdict.ts';
import { failoverEnvironment } from '../failover-environment.ts';
import { WIND_UP_MS } from '../start-progress.ts';
import { type UnitAction, unitOf } from './systemctl.ts';
import type { UnitState } from './unit-state.ts';

export const DAEMON_UNIT = 'holdfast.service';

export class DropIns {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  pathOf(unit: string): string {
    return join(this.#directory, `${unit}.d`, '50-holdfast.conf');
  }

  /** Whether a group runs the unit here. */
  async exists(unit: string): Promise<boolean> {
    return (await this.#read(unit)) !== null;
  }

  /** Returns whether the text has changed. Then systemd needs a reload. */
  async write(action: UnitAction, state: UnitState): Promise<boolean> {
    const unit = unitOf(action);
    const wanted = dropInText(action, state, this.frozenMark(unit));
    await this.allowStarts(unit);
    if ((await this.#read(unit)) === wanted) return false;
    await mkdir(dirname(this.pathOf(unit)), { recursive: true });
    await writeFile(this.pathOf(unit), wanted);
    return true;
  }

  /** An edit may have changed `stop-timeout` since the start. Returns whether systemd needs a reload. */
  async updateStopTimeout(action: UnitAction): Promise<boolean> {
    const unit = unitOf(action);
    const text = await this.#read(unit);
    const wanted = text?.replace(/^TimeoutStopSec=.*$/m, stopTimeoutLine(action));
    if (wanted === undefined || wanted === text) return false;
    await writeFile(this.pathOf(unit), wanted);
    return true;
  }

  async remove(unit: string): Promise<void> {
    await removeDropIn(this.pathOf(unit));
    await this.allowStarts(unit);
  }

  /** Holds at once, without a reload. */
  async barStarts(unit: string): Promise<void> {
    await writeFile(this.frozenMark(unit), '');
  }

  async areStartsBarred(unit: string): Promise<boolean> {
    return (await textOrNull(this.frozenMark(unit))) !== null;
  }

  async allowStarts(unit: string): Promise<void> {
    await rm(this.frozenMark(unit), { force: true });
  }

  #read(unit: string): Promise<string | null> {
    return textOrNull(this.pathOf(unit));
  }

  frozenMark(unit: string): string {
    return join(this.#directory, `.${unit}.frozen`);
  }
}

/** While the file `frozenMark` exists, systemd skips each start of the unit. */
export function dropInText(action: UnitAction, state: UnitState, frozenMark: string): string {
  const circumstances = Object.entries(failoverEnvironment(action));
  return [
    '# By Holdfast, for one ownership.',
    '[Unit]',
    `Before=${DAEMON_UNIT}`,
    `ConditionPathExists=!${frozenMark}`,
    '[Service]',
    // The restart never comes, so only the cluster restarts the unit. But its state tells a clean exit from a stop.
    `Restart=${state.type === 'oneshot' ? 'no' : 'on-success'}`,
    'RestartSec=infinity',
    // systemd would kill a healthy unit that a lapse has frozen, or that waits for its storage.
    'WatchdogSec=0',
    // syncfs fails after a lost write that no earlier syncfs has reported.
    ...directoriesBelow(action).map(
      (directory) => `ExecStartPre=+${syncCommand('file-system')} ${quoted(directory)}`,
    ),
    `TimeoutStartSec=${mayAskForTime(action, state) ? `${Math.ceil(action.startTimeoutMs)}ms` : 'infinity'}`,
    stopTimeoutLine(action),
    ...circumstances.map(([name, value]) => `Environment="${name}=${value}"`),
    '',
  ].join('\n');
}

function stopTimeoutLine({ resources, stopTimeoutMs }: UnitAction): string {
  // systemd does not see a pause of the storage. The agent does, and kills the unit in time by itself.
  const pauseMs = resources.some(isStorage) ? STORAGE_PAUSE_MS : 0;
  return `TimeoutStopSec=${Math.ceil(stopTimeoutMs + WIND_UP_MS + pauseMs)}ms`;
}

/**
 * Only systemd hears EXTEND_TIMEOUT_USEC, so systemd times the start of such a unit. But it forgets the extension at
 * a reload. So the agent keeps the time itself if the resource has `progress`.
 */
export function mayAskForTime({ parameters }: UnitAction, { type }: UnitState): boolean {
  return type.startsWith('notify') && parameters.progress === undefined;
}

/** The mount points of the file systems that the unit needs, directly or through other resources. */
function directoriesBelow({ needs, resources }: UnitAction): readonly string[] {
  return withNeeds(resources, needs)
    .filter(({ type }) => type === 'filesystem')
    .map(({ parameters }) => String(parameters['directory']));
}

function textOrNull(path: string): Promise<string | null> {
  return readFile(path, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    return null;
  });
}

function quoted(word: string): string {
  return JSON.stringify(word).replace(/[%$]/g, '$&$&');
}
