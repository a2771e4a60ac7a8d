/** The commands and phase timings that a run reports to the cluster. */

import type { Command, CommandOf } from '../cluster/command.ts';
import type { Millis } from '../lib/ids.ts';
import type { Phase, PhaseTiming } from '../lib/phases.ts';
import { LONGEST_PROGRAM_MESSAGE, shortened } from '../lib/shortened.ts';
import type { Resource } from './run-slots.ts';
import type { ActionEnd, RunOptions } from './run-types.ts';

export type Reporter = Pick<RunOptions, 'group' | 'epoch' | 'node' | 'incarnation'>;

export type Report =
  | { readonly kind: 'fenced'; readonly disk: string }
  | { readonly kind: 'power-fenced'; readonly bootId: string }
  | { readonly kind: 'serving'; readonly timings: readonly PhaseTiming[] }
  | Pick<CommandOf<'repair'>, 'kind' | 'resource' | 'action' | 'code' | 'detail'>
  | { readonly kind: 'stopped'; readonly clean: boolean }
  | { readonly kind: 'takeover-failed'; readonly code: string; readonly detail: string };

export function reportOf({ group, epoch, node }: Reporter, report: Report): Command {
  const guard = { group, expectedEpoch: epoch, node };
  return report.kind === 'stopped'
    ? { ...guard, ...report, proof: 'owner', secret: null }
    : { ...guard, ...report };
}

export function repairOf(
  { definition, class: kind }: Resource,
  code: string,
  text: string,
): Report {
  const action = kind === 'address' ? 'put-back' : kind === 'application' ? 'restart' : 'remount';
  const detail = shortened(text, LONGEST_PROGRAM_MESSAGE);
  return { kind: 'repair', resource: definition.name, action, code, detail };
}

/** The phases that one start is worth; an application has more, since it runs and may recover before it answers. */
export function timingsOf(
  { node, incarnation }: Pick<Reporter, 'node' | 'incarnation'>,
  { definition: { name: resource }, class: kind }: Pick<Resource, 'definition' | 'class'>,
  { startedMs, endedMs, spawnedMs, hasRecovered }: ActionEnd,
): readonly PhaseTiming[] {
  const timing = (phase: Phase, fromMs: Millis, toMs: Millis): PhaseTiming => ({
    phase,
    resource,
    node,
    incarnation,
    startedMs: fromMs,
    durationMs: toMs - fromMs,
  });
  if (kind !== 'application') return [timing(kind === 'disk' ? 'fence' : kind, startedMs, endedMs)];
  const ranMs = spawnedMs ?? endedMs;
  const launch = timing('application', startedMs, ranMs);
  if (!hasRecovered) return [launch, timing('serve', ranMs, endedMs)];
  return [launch, timing('recover', ranMs, endedMs), timing('serve', endedMs, endedMs)];
}
