/** Turns the stored outages of a group into the form in which operators get them. */
import { unpack } from '../../cluster/outages/packing.ts';
import type { EndedOutage, OutageRecord } from '../../cluster/outages/schema.ts';
import { isPlanned } from '../../cluster/outages/sums.ts';
import type { Outage, OutageSummary } from '../api/operator.ts';
import { partsOf } from './outage-parts.ts';

/** An open outage ends now, for the time being. */
export type KnownOutage = EndedOutage & { readonly isOpen?: true };

/** Oldest first. */
export function outagesIn(record: OutageRecord | null, nowMs: number): readonly KnownOutage[] {
  return record === null ? [] : [...unpack(record.past).outages, ...openIn(record, nowMs)];
}

export function openIn({ present }: OutageRecord, nowMs: number): readonly KnownOutage[] {
  if (present.kind === 'served') return [];
  const { outage } = present;
  // The clock of this node may be behind the leader's.
  const endMs = Math.max(nowMs, outage.knownFromMs, outage.stages.at(-1)?.atMs ?? 0);
  return [{ ...outage, endMs, to: null, index: Infinity, isOpen: true }];
}

export function summaryOf(outage: KnownOutage): OutageSummary {
  const { startMs, knownFromMs, endMs, from, to, epoch, takeovers, cause, setback } = outage;
  return {
    startMs,
    endMs: outage.isOpen ? null : endMs,
    unknownMs: knownFromMs - startMs,
    knownMs: endMs - knownFromMs,
    isPlanned: isPlanned(outage),
    from,
    to,
    epoch,
    index: outage.isOpen ? null : outage.index,
    takeovers,
    cause,
    setback,
  };
}

export function withParts(outage: KnownOutage): Outage {
  return { ...summaryOf(outage), parts: partsOf(outage, outage.endMs) };
}
