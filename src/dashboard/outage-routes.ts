/**
 * The routes that read the record of outages. Each reads that of one group, so its cost does not grow with the cluster.
 */
import { OUTAGE_LIMIT } from '../cluster/outages/bound.ts';
import { HoldfastError } from '../lib/error.ts';
import type { Answer, OutageReport } from '../operator/api/operator.ts';
import { isFirstStart } from '../operator/explain/outage.ts';
import type { Asked } from './asked.ts';
import { type OutageDetails, PERIODS, type Period } from './page/periods.ts';

/** The ended outages of a full record, and an open one. */
const ALL_OUTAGES = OUTAGE_LIMIT + 1;

async function report({ daemon, name }: Asked, period: Period): Promise<Answer<OutageReport>> {
  const { lengthMs } = PERIODS[period];
  // Whole seconds, so that browsers ask the same question.
  const nowMs = 1_000 * Math.floor(Date.now() / 1_000);
  const time = lengthMs === undefined ? {} : { sinceMs: nowMs - lengthMs };
  const answer = await daemon.get('outages', { group: name, limit: ALL_OUTAGES, ...time });
  const [data] = answer.data;
  if (data === undefined) throw new HoldfastError('UNKNOWN_GROUP', { group: name });
  return { ...answer, data };
}

/** For the time axis, which needs no parts. They are most of a report. */
export async function recentOutages(asked: Asked): Promise<Answer<OutageReport>> {
  const answer = await report(asked, 'month');
  const outages = answer.data.outages.map((outage) => ({ ...outage, parts: null }));
  return { ...answer, data: { ...answer.data, outages } };
}

export function outagesOf(period: Period): (asked: Asked) => Promise<Answer<OutageDetails>> {
  return async (asked) => {
    const answer = await report(asked, period);
    if (answer.data.outages.length > 0) return answer;
    const { data } = await asked.daemon.get('timelines', { group: asked.name, limit: 1 });
    const firstStart = data.flatMap(({ outage }) => outage ?? []).find(isFirstStart);
    return { ...answer, data: { ...answer.data, firstStart } };
  };
}

export function recoveries({ daemon, name }: Asked) {
  return daemon.get('timelines', { group: name });
}
