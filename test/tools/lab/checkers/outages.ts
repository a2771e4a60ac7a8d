/**
 * The record of outages is complete and true. It covers each pause in the acknowledgements of a group's clients, apart
 * from their polling interval and the times in `unseen.ts`. It may cover more, because it counts from the last known
 * service.
 */
import type { Outage, OutageReport } from '../../../../src/operator/api/operator.ts';
import { assignmentsOf, type RoundRecord, type WatchedGroup } from '../recording/record.ts';
import { IMPATIENT, POLLING_MS } from '../workloads/clients.ts';
import { type Checker, contains, moment, overlap, type Period, seconds } from './checker.ts';
import { STATUS_MAY_LAG_MS } from './status.ts';
import { unseenTimes } from './unseen.ts';

/** A client counts a write that takes this long as served. */
const SLOW_WRITE_MS = IMPATIENT.native.limitMs;

export const outages: Checker = {
  name: 'outages',
  excusedByStallMs: () => SLOW_WRITE_MS,
  lacks: ({ outages }) =>
    outages === null ? "no node has a record that dates outages on the host's clock" : null,
  check: (record) =>
    record.groups.flatMap((group) => {
      const report = record.outages?.find((candidate) => candidate.group === group.name);
      if (report === undefined) return `deaf: no node reports the outages of ${group.name}`;
      return [
        ...pausesOf(record.writes, group.name).flatMap(
          (pause) => shortfallOf(pause, report, record, group) ?? [],
        ),
        ...report.outages.flatMap((outage, index) =>
          flawsOf(outage, index, report, group).map(
            (flaw) => `the outage of ${group.name} from ${moment(record, outage.startMs)} ${flaw}`,
          ),
        ),
      ];
    }),
};

/** From each acknowledgement to the next. */
export function pausesOf(writes: RoundRecord['writes'], group: string): readonly Period[] {
  const answers = writes
    .flatMap((write) => (write.group === group ? write.answeredAt : []))
    .sort((a, b) => a - b);
  return answers.slice(1).map((untilAt, index) => ({ fromAt: answers[index] ?? untilAt, untilAt }));
}

/** What the report does not count as served. */
export function unservedIn({ outages, unwatched, untilMs }: OutageReport): readonly Period[] {
  return [...outages, ...unwatched].map(({ startMs, endMs }) => ({
    fromAt: startMs,
    untilAt: endMs ?? untilMs,
  }));
}

/** Null: the report covers the pause. */
function shortfallOf(
  pause: Period,
  report: OutageReport,
  record: RoundRecord,
  group: WatchedGroup,
): string | null {
  // The record of a group that was deleted has begun anew.
  if (pause.fromAt < (report.recordedSinceMs ?? -Infinity)) return null;
  const unserved = unservedIn(report);
  // Even the shortest failover is an outage. The log that tells of it may be read late.
  const isMissing =
    assignmentsOf(record, group.name)
      .slice(1)
      .some(({ at }) => contains(pause, at)) &&
    !unserved.some((period) => overlap(pause, period, POLLING_MS + SLOW_WRITE_MS));
  if (!isMissing && unexplainedMs(pause, unserved, record, group) <= 0) return null;
  const lengthMs = pause.untilAt - pause.fromAt;
  const shownMs = lengthMs - uncoveredMs(pause, unserved);
  const shows = shownMs === 0 ? 'no outage' : `only ${seconds(shownMs)}`;
  const waited = `the clients of ${group.name} waited ${seconds(lengthMs)}`;
  return `from ${moment(record, pause.fromAt)}, ${waited}, and the record shows ${shows}`;
}

/** Until the first fault, a pause is the work of a busy host. After each interruption, the clients must poll again. */
function unexplainedMs(
  pause: Period,
  unserved: readonly Period[],
  record: RoundRecord,
  group: WatchedGroup,
): number {
  // A mirror and a primary hold their writes back for a leg that has fallen silent.
  const hasLegs = group.legs !== undefined || group.isReplicated;
  const slackMs = SLOW_WRITE_MS + (hasLegs ? STATUS_MAY_LAG_MS : 0);
  if (pause.untilAt - pause.fromAt <= POLLING_MS + slackMs) return 0;
  const causes = record.faults.filter((fault) => overlap(fault, pause, record.timeouts.leaseMs));
  const fromAt = Math.max(pause.fromAt, Math.min(...causes.map((cause) => cause.fromAt)));
  const stalls = record.stalls.map(({ fromAt, durationMs }) => ({
    fromAt,
    untilAt: fromAt + durationMs,
  }));
  // A router or a balancer may learn of the new owner as late as `status` may lag.
  const routeMs = record.isRouted ? STATUS_MAY_LAG_MS + (group.routeLagMs ?? 0) : 0;
  const interruptions = [...unserved, ...unseenTimes(record, group)].map((period) => ({
    fromAt: period.fromAt,
    untilAt: period.untilAt + POLLING_MS + routeMs,
  }));
  return uncoveredMs({ ...pause, fromAt }, [...interruptions, ...stalls]) - slackMs;
}

/** The time of `whole` that lies in none of the `parts`. */
export function uncoveredMs(whole: Period, parts: readonly Period[]): number {
  let at = whole.fromAt;
  let sumMs = 0;
  for (const part of parts.toSorted((a, b) => a.fromAt - b.fromAt)) {
    sumMs += Math.max(0, Math.min(part.fromAt, whole.untilAt) - at);
    at = Math.max(at, part.untilAt);
  }
  return sumMs + Math.max(0, whole.untilAt - at);
}

/** How an outage contradicts itself, the one before it, or its group. */
function flawsOf(
  { startMs, endMs, knownMs, unknownMs, parts, takeovers, to }: Outage,
  index: number,
  { outages }: OutageReport,
  { applications = [] }: WatchedGroup,
): readonly string[] {
  if (endMs === null) return ['has no end, although the cluster has recovered'];
  // Only an older outage may lose its parts.
  if (parts === null) return index === outages.length - 1 ? ['has no parts'] : [];
  const lengthMs = endMs - startMs;
  const sumMs = parts.reduce((sum, { durationMs }) => sum + Math.max(0, durationMs), 0);
  const started = parts.flatMap(({ phase, resource }) => (phase === 'stop' ? [] : resource));
  const unnamed =
    takeovers > 0 && to !== null ? applications.filter((name) => !started.includes(name)) : [];
  return [
    ...(startMs < (outages[index - 1]?.endMs ?? startMs) ? ['overlaps the one before it'] : []),
    ...(sumMs === lengthMs && knownMs + unknownMs === lengthMs
      ? []
      : [
          `lasts ${lengthMs} ms, but has parts of ${sumMs} ms and times of ${knownMs + unknownMs} ms`,
        ]),
    ...unnamed.map((name) => `has no part for the start of ${name}`),
  ];
}
