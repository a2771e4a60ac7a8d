/**
 * Judges how full a file system is, in blocks and in inodes. A full disk is only "degraded", because every node would
 * see the same disk.
 *
 * The message names a step, not the exact figure, and a step ends only well below its beginning. So the log and the
 * notifications get one message for each step.
 *
 * Reference: statfs(2). The share is that of df(1), which leaves out the blocks that are reserved for root.
 */
import type { StatsFs } from 'node:fs';
import { sizeText } from '../../../lib/size.ts';
import { OK, type Outcome } from '../../agent.ts';

type Figures = Pick<StatsFs, 'bsize' | 'blocks' | 'bfree' | 'bavail' | 'files' | 'ffree'>;

const MIB = 2 ** 20;
/** Used percent. */
const STEPS = [98, 95, 90];
const STEP_ENDS_BELOW_BY = 2;
const FULL = 100;
/**
 * Less than this counts as full, because a program that could not make a file removes what it has written of it.
 * A small file system is full at `share`. It has free space again at `endsAt` times the margin.
 */
const MARGIN = { bytes: 64 * MIB, inodes: 100, share: 0.05, endsAt: 1.5 } as const;

/** The free space of one mount. */
export class FilesystemSpace {
  /** The last step of each kind; 0: none. */
  readonly #steps = { bytes: 0, inodes: 0 };

  /** Answers OK, or status 190 with FILESYSTEM_FILLING or FILESYSTEM_FULL and the figures. */
  judge({ bsize, blocks, bfree, bavail, files, ffree }: Figures): Outcome {
    const bytes = this.#gauge('bytes', (blocks - bfree + bavail) * bsize, bavail * bsize);
    const inodes = this.#gauge('inodes', files, ffree);
    const { step, detail } = inodes.step > bytes.step ? inodes : bytes;
    if (step === 0) return OK;
    return { status: 190, code: step === FULL ? 'FILESYSTEM_FULL' : 'FILESYSTEM_FILLING', detail };
  }

  /** Btrfs has no limit on inodes, and reports a `size` of 0. */
  #gauge(kind: 'bytes' | 'inodes', size: number, free: number) {
    const before = this.#steps[kind];
    const margin = Math.min(MARGIN[kind], size * MARGIN.share);
    const enough = margin * MARGIN.endsAt;
    const used = size === 0 ? 0 : 100 * (1 - free / size);
    const step =
      free < (before === FULL ? enough : margin)
        ? FULL
        : (STEPS.find(
            (candidate) => used >= candidate - (before >= candidate ? STEP_ENDS_BELOW_BY : 0),
          ) ?? 0);
    this.#steps[kind] = step;
    const text = kind === 'bytes' ? sizeText : (count: number) => `${Math.ceil(count)} inodes`;
    const detail =
      step === FULL
        ? `less than ${text(enough)} of ${text(size)} are free`
        : `it has reached ${step} % of ${text(size)}`;
    return { step, detail };
  }
}
