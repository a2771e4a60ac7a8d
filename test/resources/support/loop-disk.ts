/** A file system on a loop device that can lose its power, or fail its writes for a moment. */
import { equal } from 'node:assert/strict';
import { rmSync, statSync } from 'node:fs';
import { must, works } from './shell.ts';

export type FilesystemType = 'ext4' | 'xfs' | 'btrfs';

type Options = {
  readonly image: string;
  readonly mountPoint: string;
  readonly fstype: FilesystemType;
  readonly mountOption: string | undefined;
  /** For truncate(1). */
  readonly size?: string | undefined;
};

/** XFS needs 300 MB. */
const SIZE = '320M';
const FORMAT = {
  ext4: ['mkfs.ext4', '-q', '-b4096', '-Jsize=4', '-Elazy_journal_init'],
  xfs: ['mkfs.xfs', '-q'],
  btrfs: ['mkfs.btrfs', '-q'],
} as const;

export class LoopDisk {
  readonly #options: Options;
  /** The number of the mounted device. */
  #device: number | null = null;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Mounts a new, empty file system in place of the present one. */
  format(): void {
    const { image, fstype, size = SIZE } = this.#options;
    this.remove();
    must('truncate', '-s', size, image);
    must(...FORMAT[fstype], image);
    this.#mount();
  }

  /**
   * Nothing reaches the disk any more, so file contents that were not synced are lost. If the journal was `committed`
   * just before, as it is every few seconds, the names of such files survive.
   */
  cutPower(journal: 'committed' | 'lost'): void {
    equal(this.#shutDown(journal), true, 'the file system shuts down');
  }

  /** The device fails each write during `work`. The image must lie on ext4, which protects even an open file. */
  async failWrites(work: () => Promise<unknown>): Promise<void> {
    must('chattr', '+i', this.#options.image);
    try {
      await work();
    } finally {
      must('chattr', '-i', this.#options.image);
    }
  }

  /** Mounts the disk as the next owner does, with none of this owner's cache. */
  remount(): void {
    // This fails after a power loss, and may fail after an I/O error.
    works('sync', '-f', this.#options.mountPoint);
    this.#unmount();
    this.#mount();
  }

  remove(): void {
    if (this.#device !== null) this.#unmount();
    rmSync(this.#options.image, { force: true });
  }

  /** A mount namespace of another test may keep a copy of the old mount. So each mount gets a new device. */
  #mount(): void {
    const { image, mountPoint, fstype, mountOption = 'defaults' } = this.#options;
    const options = fstype === 'xfs' ? `${mountOption},nouuid` : mountOption;
    const device = must('losetup', '--find', '--show', image).trim();
    try {
      must('mount', '-t', fstype, '-o', options, device, mountPoint);
      this.#device = statSync(device).rdev;
    } finally {
      // The kernel defers this until the last unmount.
      must('losetup', '--detach', device);
    }
  }

  #unmount(): void {
    // A copy of the mount must not write any more.
    this.#shutDown('lost');
    // A test may have stacked other mounts on it, or unmounted it.
    while (works('umount', '--lazy', this.#options.mountPoint));
    this.#device = null;
  }

  /** Checks the device first. If a test has removed or hidden the mount, the path leads to the machine's own disk. */
  #shutDown(journal: 'committed' | 'lost'): boolean {
    const command = journal === 'committed' ? 'shutdown -f' : 'shutdown';
    const script = `cd "$0" && [ "$(stat -c%d .)" = ${this.#device} ] && xfs_io -x -c '${command}' .`;
    return works('sh', '-c', script, this.#options.mountPoint);
  }
}
