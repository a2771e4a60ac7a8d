/**
 * The kernel's controls of one GFS2 mount, for daemon and guardian. None of them waits for the disk or for a peer.
 *
 * Reference: Linux fs/gfs2/sys.c, fs/dlm/user.c.
 */
import { existsSync, openSync, writeFileSync } from 'node:fs';
import { HoldfastError } from '../../lib/error.ts';
import { textOf } from '../kernel-files.ts';
import { mounts } from '../mounts.ts';

export const DLM_MONITOR = '/dev/dlm-monitor';

let monitor: number | null = null;

/** Keeps the monitor open until this process ends. The kernel stops all lockspaces when no process has it open. */
export function holdDlmMonitor(): void {
  if (monitor === null && existsSync(DLM_MONITOR)) monitor = openSync(DLM_MONITOR, 'r');
}

export class Gfs2 {
  /** The lock table: `CLUSTER:VOLUME`. */
  readonly table: string;

  constructor(table: string) {
    this.table = table;
  }

  /** `major:minor`, from the beginning of a mount to the end of the unmount. Otherwise empty. */
  get device(): string {
    return textOf(this.pathOf('id'));
  }

  get isMounted(): boolean {
    const { device } = this;
    return mounts().some((mount) => mount.device === device);
  }

  /** Whether programs may have access, perhaps only in another mount namespace. */
  get isInService(): boolean {
    return /^Journal Live: +1/m.test(this.#status) || this.isMounted;
  }

  /** GFS2 has given up after an error. It takes no lock and replays no journal any more. */
  get isWithdrawn(): boolean {
    return textOf(this.pathOf('withdraw')) === '1';
  }

  /** A thread carries the withdrawal out, or waits for `acceptWithdrawal`. */
  get isWithdrawalUnderWay(): boolean {
    return /^Withdraw In Prog: +1/m.test(this.#status);
  }

  /** GFS2 holds newly granted locks back. It does so by itself until the journals of the dead are replayed. */
  get isBlocked(): boolean {
    return textOf(this.pathOf('lock_module/block')) !== '0';
  }

  setBlocked(isBlocked: boolean): void {
    this.#write('lock_module/block', isBlocked ? '1' : '0');
  }

  /** As if a peer wanted to change this inode. Type 2 is the lock of an inode. */
  giveUpLock(inode: string): void {
    this.#write('demote_rq', `2:${inode} EX`);
  }

  /** A withdrawal waits for this answer. It may be given in advance. */
  acceptWithdrawal(): void {
    this.#write('lock_module/withdraw', '1');
  }

  pathOf(attribute: string): string {
    return `/sys/fs/gfs2/${this.table}/${attribute}`;
  }

  get #status(): string {
    return textOf(this.pathOf('status'));
  }

  /** A file system that is gone needs no order. @throws HoldfastError LOCK_MANAGER_REFUSED */
  #write(attribute: string, value: string): void {
    const path = this.pathOf(attribute);
    try {
      writeFileSync(path, value);
    } catch (cause) {
      if (existsSync(path)) throw new HoldfastError('LOCK_MANAGER_REFUSED', { path }, { cause });
    }
  }
}
