/** Says since when a group waits, and how much time is left. `holdfast why` prints these sentences. */
import type { OwnerWait } from '../../detector/heartbeat.ts';
import { durationText } from '../../lib/duration.ts';
import type { GroupStatus } from '../api/operator.ts';

type ReportedWait = Omit<OwnerWait, 'group' | 'epoch'>;

export function waitSentences({
  wait,
  ownerWait,
  owner,
}: Pick<GroupStatus, 'wait' | 'ownerWait' | 'owner'>): readonly string[] {
  return [
    ...(ownerWait === undefined ? [] : [ofOwner(`${owner}`, ownerWait)]),
    ...(wait === undefined ? [] : [ofLeader(wait)]),
  ];
}

function ofLeader({ code, lastedMs, leftMs }: NonNullable<GroupStatus['wait']>): string {
  const next =
    leftMs === null ? 'has no deadline for that' : `takes its next step in ${durationText(leftMs)}`;
  return `The leader has waited for ${durationText(lastedMs)} (${code}), and ${next}.`;
}

function ofOwner(owner: string, { action, lastedMs, leftMs }: ReportedWait): string {
  const what =
    action === undefined
      ? "the end of the previous owner's lease"
      : `the ${action.verb === 'prepare' ? 'preparation' : action.verb} of ${action.resource}`;
  const waited = `${owner} has waited ${durationText(lastedMs)} for ${what}`;
  if (leftMs === null) return `${waited}, and has no deadline for that.`;
  const unless = action?.verb === 'start' ? ' unless the start makes progress' : '';
  return `${waited}, and waits at most ${durationText(leftMs)} more${unless}.`;
}
