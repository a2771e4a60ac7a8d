/**
 * P4: only one node answers on the addresses of a group. Once the owner of an epoch was heard on the public network, no
 * owner of an older epoch is heard again, and neither is a node that has no epoch.
 */
import { PUBLIC } from '../kernel/network.ts';
import {
  assignmentsOf,
  framesOf,
  type Recording,
  type RoundRecord,
  type WatchedGroup,
} from '../recording/record.ts';
import type { Heard } from '../recording/watch/heard.ts';
import { type Checker, contains, moment, type Period, stalledMs } from './checker.ts';
import { excusesOf } from './excuses.ts';

/** The host reads an assignment in the logs a little after its owner has begun to act on it. */
const LOG_DELAY_MS = 1_000;
/** The watch asks for each address many times in this time. */
const HEARD_WITHIN_MS = 2_000;

/** A scripted scenario has no record of its clients' writes. */
type WithWrites = Recording & Partial<Pick<RoundRecord, 'writes'>>;

export const oneSpeaker: Checker<WithWrites> = {
  name: 'one-speaker',
  lacks: ({ groups }) => (groups.length > 0 ? null : 'no group has an address'),
  check: (record) =>
    record.groups.flatMap((group) => {
      const frames = framesOf(record, group);
      return [
        ...unheardOwners(record, group, frames),
        ...unheardAnswers(record, group, frames),
        ...doubleAnswers(record, group, frames),
      ];
    }),
};

function doubleAnswers(
  record: Recording,
  group: WatchedGroup,
  frames: readonly Heard[],
): readonly string[] {
  const assignments = assignmentsOf(record, group.name);
  const excuses = new Map(record.nodes.map((node) => [node, excusesOf(record, node).answers]));
  const late: Heard[] = [];
  let newestEpoch = 0;
  for (const frame of frames) {
    if (excuses.get(frame.guest)?.some((period) => contains(period, frame.at))) continue;
    const isKnownBy = (at: number) =>
      at <= frame.at ||
      at <= frame.at + LOG_DELAY_MS + stalledMs(record, { fromAt: frame.at, untilAt: at });
    const own = assignments.find(
      ({ node, epoch, at }) => node === frame.guest && epoch >= newestEpoch && isKnownBy(at),
    );
    if (own === undefined) late.push(frame);
    else newestEpoch = own.epoch;
  }
  return [...Map.groupBy(late, ({ guest }) => guest)].map(([node, own]) => {
    const [from, to] = [own[0], own.at(-1)].map((frame) => moment(record, frame?.at ?? 0));
    const extent = `${own.length} frames from ${from} to ${to}`;
    return `node${node} answered for ${own[0]?.address} after its successor: ${extent}`;
  });
}

/** The capture must have heard each node that has served, and the last owner at the end of the round. */
function unheardOwners(
  record: Recording,
  group: WatchedGroup,
  frames: readonly Heard[],
): readonly string[] {
  if (frames.length === 0)
    return [`deaf: no node was heard to answer for ${group.addresses.join(', ')}`];
  const hasPublicCut = record.journal.some(
    (entry) => entry.kind === 'cut' && entry.cut.network === PUBLIC,
  );
  const servers = record.log.filter(
    ({ event }) => !hasPublicCut && event === `group ${group.name} is serving here`,
  );
  const unheard = servers
    .filter(({ node }) => !frames.some(({ guest }) => guest === node))
    .map(({ node }) => node);
  const last = record.statuses.findLast((sample) => sample.group === group.name);
  const isHeardAtTheEnd = frames.some(
    ({ guest, at }) => guest === last?.owner && at >= last.at - HEARD_WITHIN_MS,
  );
  if (last?.says === 'served' && last.owner !== null && !isHeardAtTheEnd) unheard.push(last.owner);
  return [...new Set(unheard)].map(
    (node) => `deaf: node${node} has served ${group.name}, and was not heard`,
  );
}

/** Each acknowledgement has come from the address, so the capture must have a frame near it. */
function unheardAnswers(
  record: WithWrites,
  group: WatchedGroup,
  frames: readonly Heard[],
): readonly string[] {
  const times = [record.fromAt, ...frames.map(({ at }) => at), record.toAt];
  const silences = times.flatMap((at, index): readonly Period[] => {
    const silence = {
      fromAt: at + HEARD_WITHIN_MS,
      untilAt: (times[index + 1] ?? at) - HEARD_WITHIN_MS,
    };
    return silence.fromAt < silence.untilAt ? [silence] : [];
  });
  const unheard = record.writes?.find(
    ({ group: name, sentAt, answeredAt }) =>
      name === group.name &&
      silences.some((silence) => contains(silence, sentAt) && contains(silence, answeredAt)),
  );
  if (unheard === undefined) return [];
  return [
    `deaf: a client of ${group.name} got an answer at ${moment(record, unheard.answeredAt)}, and no node was heard`,
  ];
}
