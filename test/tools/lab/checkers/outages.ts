/**
 * The history understates no outage. For each pause in the acknowledgements of a group's clients, it must show at least
 * half of the time that the cluster could know of. It may show more, because it counts from the last known service.
 */
import { lengthOf, periodsOf } from '../../../../src/operator/explain/periods.ts';
import {
  assignmentsOf,
  type InjectedFault,
  type RoundRecord,
  type WatchedGroup,
} from '../recording/record.ts';
import { type Checker, contains, moment, overlap, type Period, seconds } from './checker.ts';
import { STATUS_MAY_LAG_MS } from './status.ts';

/**
 * These faults reach the clients only through something that Holdfast does or notices at once. Any other fault may
 * keep them waiting while the group counts as served: a slow disk, a hang, the clients' network, or a provider's API.
 */
export const NOTICED_FAULTS = [
  'power-loss',
  'blackout',
  'daemon-kill',
  'daemon-hang',
  'guardian-kill',
  'guardian-hang',
  'application-kill',
  'move',
  'group-restart',
  'group-stop',
  'standby',
  'stop',
  'restart',
  'rolling-restart',
  'witness-loss',
  'witness-cut',
];
/** So do these, unless the clients use the same NIC. */
export const CUTS = [
  'isolate',
  'partition',
  'split',
  'pair-cut',
  'drop-incoming',
  'drop-outgoing',
  'switch-outage',
];

/** A healthy service on a busy machine may take this long for one write. */
const SLOW_WRITE_MS = 3_000;
/** An owner logs one of these when it begins to serve, or goes on. */
const RETURNS = (group: string) => [
  `group ${group} is serving here`,
  `the lease of ${group} is valid again`,
];

export const outages: Checker = {
  name: 'outages',
  excusedByStallMs: () => SLOW_WRITE_MS / 2,
  lacks: ({ history }) =>
    history === null ? "no node has a history that dates outages on the host's clock" : null,
  check: (record) => record.groups.flatMap((group) => findingsOf(record, group)),
};

function findingsOf(record: RoundRecord, group: WatchedGroup): readonly string[] {
  const { name } = group;
  const history = record.history ?? [];
  const oldestMs = history[0]?.atMs;
  if (oldestMs === undefined) return ['deaf: the history is empty'];
  const entries = history.filter((entry) => entry.group === name);
  // The history knows nothing before its oldest entry, and forgets a group that is deleted.
  const knownFromAt = entries.findLast(({ event }) => event === 'deleted')?.atMs ?? oldestMs;
  const [first, ...later] = assignmentsOf(record, name);
  const shown = periodsOf({ entries, oldestMs, owner: `node${first?.node}` }).filter(
    (period) => period.kind === 'outage',
  );
  return pausesOf(record, name).flatMap((pause) => {
    if (pause.fromAt < knownFromAt) return [];
    const near = (marginMs: number) =>
      shown.filter(({ startMs, endMs }) =>
        overlap(pause, { fromAt: startMs, untilAt: endMs ?? record.toAt }, marginMs),
      );
    const shownMs = near(0)
      .map((outage) => lengthOf(outage, record.toAt))
      .reduce((sum, { knownMs, unknownMs }) => sum + knownMs + unknownMs, 0);
    // Even the shortest failover is an outage. The log that tells of it may be read late.
    const isMissing =
      later.some(({ at }) => contains(pause, at)) && near(SLOW_WRITE_MS).length === 0;
    if (!isMissing && shownMs >= knowableMs(record, group, pause) / 2) return [];
    const waited = `the clients of ${name} waited ${seconds(pause.untilAt - pause.fromAt)}`;
    const shows = shownMs === 0 ? 'no outage' : `only ${seconds(shownMs)}`;
    return `from ${moment(record, pause.fromAt)}, ${waited}, and the history shows ${shows}`;
  });
}

/** From each acknowledgement to the next. */
function pausesOf({ writes }: RoundRecord, group: string): readonly Period[] {
  const answers = writes
    .flatMap((write) => (write.group === group ? write.answeredAt : []))
    .sort((a, b) => a - b);
  return answers.slice(1).map((untilAt, index) => ({ fromAt: answers[index] ?? untilAt, untilAt }));
}

/**
 * The part of a pause that follows a noticed fault, without the times in which the cluster cannot know that clients
 * wait. After such a time, and after each return to service, clients may need as long to come back as `status` may lag.
 */
function knowableMs(record: RoundRecord, group: WatchedGroup, pause: Period): number {
  // A mirror holds its writes back for a leg that has fallen silent.
  const slackMs =
    SLOW_WRITE_MS + (group.legs === undefined && !group.isReplicated ? 0 : STATUS_MAY_LAG_MS);
  if (pause.untilAt - pause.fromAt <= slackMs) return 0;
  const isNoticed = ({ name }: InjectedFault) =>
    NOTICED_FAULTS.includes(name) || (CUTS.includes(name) && !record.isRouted);
  const causes = record.faults.filter(
    (fault) => isNoticed(fault) && overlap(fault, pause, record.timeouts.leaseMs),
  );
  const returns = record.log
    .filter(({ event }) => RETURNS(group.name).includes(event))
    .map(({ at }) => ({ fromAt: at, untilAt: at }));
  const lagMs = STATUS_MAY_LAG_MS + (group.routeLagMs ?? 0);
  const blind = [...record.faults.filter((fault) => !isNoticed(fault)), ...returns]
    // A client that got an answer afterwards has come back.
    .filter(({ untilAt }) => untilAt + SLOW_WRITE_MS >= pause.fromAt)
    .map(({ fromAt, untilAt }) => ({ fromAt, untilAt: untilAt + lagMs }));
  const stalls = record.stalls.map(({ fromAt, durationMs }) => ({
    fromAt,
    untilAt: fromAt + durationMs,
  }));
  const fromAt = Math.max(pause.fromAt, Math.min(...causes.map((cause) => cause.fromAt)));
  return uncoveredMs({ ...pause, fromAt }, [...blind, ...stalls]) - slackMs;
}

/** The time of `whole` that lies in none of the `parts`. */
function uncoveredMs(whole: Period, parts: readonly Period[]): number {
  let at = whole.fromAt;
  let sumMs = 0;
  for (const part of parts.toSorted((a, b) => a.fromAt - b.fromAt)) {
    sumMs += Math.max(0, Math.min(part.fromAt, whole.untilAt) - at);
    at = Math.max(at, part.untilAt);
  }
  return sumMs + Math.max(0, whole.untilAt - at);
}
