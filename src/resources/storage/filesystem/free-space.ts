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
import { WITHDRAWN } from '../../../lib/clock.ts';
import { sizeText } from '../../../lib/size.ts';
import { spaceUseText } from '../../../lib/space-use.ts';
import { OK, type Outcome } from '../../agent.ts';
import type { largestUse } from './largest-use.ts';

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

/** A new survey begins when the used space has changed by this share. */
const SURVEY_AGAIN_AT = 0.02;

/** Finds what fills the file system. Missing: it is not surveyed. */
type Finder = (
  survey: Omit<Parameters<typeof largestUse>[0], 'directory'>,
) => ReturnType<typeof largestUse>;

type Filling = { readonly unit: 'bytes' | 'inodes'; readonly used: number; readonly step: number };

/** `use` is what the last survey has found. `outdated`: space was freed while the survey ran. */
type Survey =
  | { readonly kind: 'none' | 'outdated'; readonly use: null }
  | { readonly kind: 'running' | 'done'; readonly of: Filling; readonly use: string | null };

/** The free space of one mount. */
export class FilesystemSpace {
  /** The last step of each kind; 0: none. */
  readonly #steps = { bytes: 0, inodes: 0 };
  readonly #closed = new AbortController();
  #survey: Survey = { kind: 'none', use: null };

  /**
   * Answers OK, or status 190 with FILESYSTEM_FILLING or FILESYSTEM_FULL and the figures. It does not wait for `find`,
   * so only a later answer names what fills the file system.
   */
  judge({ bsize, blocks, bfree, bavail, files, ffree }: Figures, find?: Finder): Outcome {
    const bytes = this.#gauge('bytes', (blocks - bfree + bavail) * bsize, bavail * bsize);
    const inodes = this.#gauge('inodes', files, ffree);
    const { step, detail, unit, used } = inodes.step > bytes.step ? inodes : bytes;
    if (step === 0) {
      const isUnderWay = this.#survey.kind === 'running' || this.#survey.kind === 'outdated';
      this.#survey = { kind: isUnderWay ? 'outdated' : 'none', use: null };
      return OK;
    }
    if (find !== undefined) this.#surveyIfChanged(find, { unit, used, step });
    const { use } = this.#survey;
    // A heartbeat has no space for both the figures of a full disk and its use.
    if (step === FULL) return { status: 190, code: 'FILESYSTEM_FULL', detail: use ?? detail };
    const withUse = use === null ? detail : `${detail}; ${use}`;
    return { status: 190, code: 'FILESYSTEM_FILLING', detail: withUse };
  }

  /** Ends a survey, because that would keep the mount busy. */
  close(): void {
    this.#closed.abort(WITHDRAWN);
  }

  #surveyIfChanged(find: Finder, now: Filling): void {
    const { unit, used } = now;
    const { signal } = this.#closed;
    const last = this.#survey;
    const isDue = last.kind === 'none' || (last.kind === 'done' && !isAlike(last.of, now));
    if (!isDue || signal.aborted) return;
    this.#survey = { kind: 'running', of: now, use: last.use };
    // The figures alone are a complete answer, so a survey that fails costs nothing.
    void find({ unit, used, signal })
      .catch(() => null)
      .then((use) => {
        this.#survey =
          this.#survey.kind === 'outdated'
            ? { kind: 'none', use: null }
            : { kind: 'done', of: now, use: use && spaceUseText(use) };
      });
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
    return { step, detail, unit: kind, used: size - free };
  }
}

function isAlike(last: Filling, now: Filling): boolean {
  return (
    last.unit === now.unit &&
    last.step === now.step &&
    Math.abs(now.used - last.used) < now.used * SURVEY_AGAIN_AT
  );
}
