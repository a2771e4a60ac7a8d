/**
 * Decides what an answer of a monitor means. Pure. Slow is not dead, so only proof counts at once.
 *
 * | Answer | Verdict |
 * |---|---|
 * | status 0 | `well` |
 * | status 190 or 191, also with RESOURCE_BUSY | `degraded`: a warning. It ends a suspicion. |
 * | status 7, or a code in `PROOF` | `broken` |
 * | the storage or the gateway is silent | `stalled`: all nodes may have this trouble, so the leader decides |
 * | any other refusal or silence | `suspect`, and `broken` at the `failure-threshold` in a row |
 *
 * Reference: src/README.md, "Slow is not dead"; the kubelet's `failureThreshold`.
 */
import { DEFAULT_FAILURE_THRESHOLD, type ResourceDefinition } from '../cluster/definition.ts';
import type { Millis } from '../lib/ids.ts';
import type { ProblemCode } from '../lib/problems.ts';
import type { Outcome } from './agent.ts';
import { classOf } from './manifests.ts';

export type Health = 'well' | 'degraded' | 'suspect' | 'stalled' | 'broken';

/** `failures`: the refusals and silences in a row, this answer included. */
export type Judgement = { readonly verdict: Health; readonly failures: number };

/** The disk, the kernel or the log has stated a fact. A second question would get the same answer. */
const PROOF: ReadonlySet<string | null> = new Set<ProblemCode>([
  'DISK_FENCED',
  'DISK_REGISTRATION_LOST',
  'DISK_PATHS_LOST',
  'DISK_IDENTITY_MISMATCH',
  'MIRROR_LEG_FAILED',
  'FILESYSTEM_READ_ONLY',
  'WRITES_LOST',
  'VOLUME_NOT_MOUNTED',
  'LINK_DOWN',
  'ADDRESS_DUPLICATE',
]);

/** Something that all nodes share is silent. */
const SHARED: ReadonlySet<string | null> = new Set<ProblemCode>(['DISK_SLOW', 'GATEWAY_SILENT']);

/** The monitor got no answer in time. */
const SILENCE: ReadonlySet<string | null> = new Set<ProblemCode>([
  'MONITOR_TIMED_OUT',
  'COMMAND_TIMED_OUT',
  'FILESYSTEM_HUNG',
]);

/** OCF 1.1: running, yet not as it should be (190), also as the promoted one (191). */
export const DEGRADED: ReadonlySet<number> = new Set([190, 191]);

/** Two tries never begin closer together, or one transient fault would count several times. */
export const BETWEEN_TRIES_MS: Millis = 1_000;

/** Judges the newest answer. `failures` comes from the last judgement, and is 0 at first. */
export function judge(
  definition: Pick<ResourceDefinition, 'type' | 'failureThreshold'>,
  failures: number,
  outcome: Outcome,
): Judgement {
  const { status, code } = outcome;
  if (status === 0) return { verdict: 'well', failures: 0 };
  if (DEGRADED.has(status)) return { verdict: 'degraded', failures: 0 };
  if (isProof(outcome)) return { verdict: 'broken', failures: 0 };
  if (SHARED.has(code) || (isStorage(definition) && SILENCE.has(code))) {
    return { verdict: 'stalled', failures };
  }
  const { failureThreshold = DEFAULT_FAILURE_THRESHOLD } = definition;
  const verdict = failures + 1 < failureThreshold ? 'suspect' : 'broken';
  return { verdict, failures: failures + 1 };
}

export function isProof({ status, code }: Outcome): boolean {
  return status === 7 || (status !== 0 && !DEGRADED.has(status) && PROOF.has(code));
}

/** A disk, a layer on it, a mount or a volume. */
export function isStorage({ type }: Pick<ResourceDefinition, 'type'>): boolean {
  const kind = classOf({ type });
  return kind === 'disk' || (kind === 'mount' && type !== 'power-fence');
}
