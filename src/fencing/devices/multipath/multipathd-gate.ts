/**
 * Keeps multipathd from using a path of an owned disk until `protocol/admission.ts` has registered it.
 *
 * The owner has a folder for the disk in /run. It is named after the kernel's `wwid`, which is all that udev's script
 * knows. Each path that waits has a ticket there, a file with these fields:
 * - `new`: a udev rule holds the path's event back until the ticket is gone (`config/udev`).
 * - `removed`: the path was silent during the takeover, so the owner took it away from multipathd.
 * - `tried`: an admission has begun, so the path may be registered although this node is fenced.
 *
 * A path that gets past the gate has no registration. It does no harm, but it ends the ownership.
 * Reference: udev(7) PROGRAM; multipathd(8) "del path".
 */
import { appendFileSync, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { isManaged } from '../../../linux/disk/device-mapper.ts';
import { namesIn, textOf } from '../../../linux/kernel-files.ts';
import { run } from '../../../linux/process/run.ts';
import type { PathGate, PathId } from '../../fence-device.ts';

/** Not in the unit's runtime directory: a ticket must outlive a daemon that is killed. */
const GATES = '/run/holdfast-paths';
const MULTIPATHD_TIMEOUT_MS: Millis = 4_000;

export type GateOptions = {
  /** The paths of the map, such as `/dev/sda`. */
  readonly members: readonly PathId[];
  /** Names the folder if the kernel has no `wwid` for the disk. The previous release always uses it. */
  readonly identity: string;
  readonly root?: string;
  readonly sysBlock?: string;
};

export class MultipathdGate implements PathGate {
  readonly #byWwid: string;
  readonly #byIdentity: string;

  constructor({ members, identity, root = GATES, sysBlock = '/sys/block' }: GateOptions) {
    const folderOf = (name: string) => join(root, name.replace(/[^A-Za-z0-9]/g, ''));
    const wwids = members.map((path) => textOf(join(sysBlock, basename(path), 'device/wwid')));
    this.#byWwid = folderOf(wwids.find((wwid) => /[A-Za-z0-9]/.test(wwid)) ?? identity);
    this.#byIdentity = folderOf(identity);
  }

  /** Takes over the tickets of the previous release. Otherwise a path that it has removed would never return. */
  get #folder(): string {
    if (!existsSync(this.#byWwid) && existsSync(this.#byIdentity))
      change(() => renameSync(this.#byIdentity, this.#byWwid));
    return this.#byWwid;
  }

  async close(unverified: readonly PathId[]): Promise<void> {
    if (!(await isManaged())) return;
    change(() => mkdirSync(this.#folder, { recursive: true }));
    for (const path of unverified) {
      this.note(path, 'removed');
      await multipathd('del', path);
    }
  }

  async open({ isIdle }: { readonly isIdle: boolean }): Promise<void> {
    for (const name of namesIn(this.#folder)) {
      if (isIdle || !textOf(join(this.#folder, name)).includes('tried'))
        await this.pass(`/dev/${name}`);
    }
    if (namesIn(this.#folder).length > 0) return;
    change(() => rmSync(this.#folder, { recursive: true, force: true }));
  }

  waiting(): readonly PathId[] {
    const names = namesIn(this.#folder).filter(isOutside);
    return names.map((name) => `/dev/${name}`);
  }

  /** @throws HoldfastError DISK_PATH_LOST */
  note(path: PathId, word: 'removed' | 'tried'): void {
    const ticket = join(this.#folder, basename(path));
    if (!textOf(ticket).includes(word)) change(() => appendFileSync(ticket, `${word}\n`));
  }

  /** Hands the path to multipathd. @throws HoldfastError DISK_PATH_LOST: the path still waits. */
  async pass(path: PathId): Promise<void> {
    const ticket = join(this.#folder, basename(path));
    if (!textOf(ticket).includes('new') && isOutside(basename(path))) await multipathd('add', path);
    change(() => rmSync(ticket, { force: true }));
  }
}

/** The path exists, and no map uses it. */
function isOutside(name: string): boolean {
  return existsSync(`/sys/block/${name}`) && namesIn(`/sys/block/${name}/holders`).length === 0;
}

async function multipathd(verb: 'add' | 'del', path: PathId): Promise<void> {
  const argv = ['multipathd', verb, 'path', basename(path)];
  const { stdout, stderr } = await run(argv, { timeoutMs: MULTIPATHD_TIMEOUT_MS });
  if (stdout.trim() === 'ok') return;
  throw new HoldfastError('DISK_PATH_LOST', { command: argv.join(' '), said: stdout + stderr });
}

function change(work: () => void): void {
  try {
    work();
  } catch (cause) {
    throw new HoldfastError('DISK_PATH_LOST', { reason: String(cause) }, { cause });
  }
}
