/** Tells operators what the log does not know about one leg: its lag, how far a copy has come, or why none runs. */
import type { MirrorName } from '../../../cluster/mirror.ts';
import {
  LONGEST_REPORT_DETAIL,
  type MirrorReport,
  PASSING,
} from '../../../detector/mirror-report.ts';
import type { Millis } from '../../../lib/ids.ts';
import { beginningOf } from '../../../lib/shortened.ts';
import type { CopyProgress } from '../../../replica/port.ts';
import { liveStream } from '../../../replica/primary-rules.ts';
import type { Problem, Situation } from '../../../replica/situation.ts';
import { DELAYED_AFTER_MS } from '../../mirror/io/leg-report.ts';

type Known = {
  readonly copy: (CopyProgress & { readonly sinceMs: Millis }) | null;
  readonly problem: Problem | null;
};

const STARTED_BY_HAND: Problem = {
  code: 'REPLICA_UNSUPPORTED',
  detail: 'the server was started by hand; `holdfast restart` gives it a standby again',
};

/** The status hides a problem that usually passes. If one has kept a copy from beginning for long, it is a delay. */
export class CopyDelay {
  #sinceMs: Millis | null = null;

  /** Call it for each report, with the problem of the pairing. */
  judge({ copy, problem }: Known, now: Millis): Problem | null {
    if (problem === null || copy !== null || !PASSING.includes(problem.code)) {
      this.#sinceMs = null;
      return problem;
    }
    this.#sinceMs ??= now;
    const isDelayed = now - this.#sinceMs >= DELAYED_AFTER_MS;
    return isDelayed ? { ...problem, code: 'MIRROR_COPY_DELAYED' } : problem;
  }
}

/** Null: there is nothing to say. */
export function reportOf(
  name: MirrorName,
  { standing, server, now }: Situation,
  known: Known,
): MirrorReport | null {
  const { copy } = known;
  const isUntold = server.kind === 'primary' && server.isUntold && standing.owner === 'self';
  const problem = isUntold ? STARTED_BY_HAND : known.problem;
  const sample = server.kind === 'primary' ? server.sample : null;
  const stream = liveStream(standing, sample);
  if (stream === null && copy === null && problem === null) return null;
  const detail = beginningOf(problem?.detail ?? '', LONGEST_REPORT_DETAIL);
  return {
    ...name,
    ...(sample && stream && { lagBytes: Math.max(0, sample.position - stream.replayed) }),
    ...(copy && { copy: withTimeLeft(copy, now) }),
    ...(problem && { problem: { code: problem.code, detail } }),
  };
}

function withTimeLeft({ doneBytes, totalBytes, sinceMs }: NonNullable<Known['copy']>, now: Millis) {
  const leftBytes = Math.max(0, totalBytes - doneBytes);
  const leftMs = doneBytes === 0 ? null : (Math.max(0, now - sinceMs) * leftBytes) / doneBytes;
  return { doneBytes, totalBytes: doneBytes + leftBytes, leftMs };
}
