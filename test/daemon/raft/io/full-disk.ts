/** A small file system that can be filled and emptied. Only in a mount namespace of its own. */
import { mkdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { must } from '../../../resources/support/shell.ts';

const PAGE_BYTES = 4_096;

export class SmallDisk {
  readonly directory: string;

  constructor(directory: string, megabytes: number) {
    this.directory = directory;
    mkdirSync(directory, { recursive: true });
    must('mount', '-t', 'tmpfs', '-o', `size=${megabytes}M,mode=755`, 'small', directory);
  }

  get freeBytes(): number {
    const { bavail, bsize } = statfsSync(this.directory);
    return bavail * bsize;
  }

  /** Something else takes all the space, but for so many bytes. */
  fill(leaving = 0): void {
    const bytes = this.freeBytes - leaving;
    if (bytes < PAGE_BYTES) return;
    try {
      writeFileSync(join(this.directory, `fill-${performance.now()}`), Buffer.alloc(bytes, 1));
    } catch {
      // Another one has taken some of it meanwhile: it is full all the same.
    }
  }

  /** It takes what is given free, too, until the answer is called. */
  keepFull(): () => void {
    const timer = setInterval(() => this.fill(), 1);
    this.fill();
    return () => clearInterval(timer);
  }

  empty(): void {
    must('sh', '-c', `rm -f ${this.directory}/fill-*`);
  }

  remove(): void {
    must('umount', '--lazy', this.directory);
    rmSync(this.directory, { recursive: true });
  }
}
