/** `status` agrees with the clients. It may lag behind them, because a monitor needs time to notice an outage. */
import {
  framesOf,
  type RoundRecord,
  type StatusSample,
  type WatchedGroup,
} from '../recording/record.ts';
import { type Checker, moment, seconds } from './checker.ts';

/** A group with a slower monitor gets that monitor's time. */
export const STATUS_MAY_LAG_MS = 20_000;
/** Clients count as served if they got an answer this shortly before a sample, and this shortly after it. */
const ANSWERED_WITHIN_MS = 3_000;

export const status: Checker = {
  name: 'status',
  excusedByStallMs: () => STATUS_MAY_LAG_MS / 10,
  check: (record) =>
    record.groups.flatMap((group) => {
      const samples = record.statuses.filter((sample) => sample.group === group.name);
      if (samples.length === 0) return `deaf: no status has named ${group.name}`;
      return [...Map.groupBy(samples, ({ node }) => node).values()].flatMap((ofNode) =>
        lastingDisagreement(record, group, ofNode),
      );
    }),
};

function lastingDisagreement(
  record: RoundRecord,
  group: WatchedGroup,
  samples: readonly StatusSample[],
): readonly string[] {
  const answers = record.writes.flatMap((write) =>
    write.group === group.name ? write.answeredAt : [],
  );
  const hasAnswer = (fromAt: number) =>
    answers.some((at) => at >= fromAt && at <= fromAt + ANSWERED_WITHIN_MS);
  const frames = framesOf(record, group);
  /** How the sample disagrees with the clients. Null: it does not. */
  const disagreement = ({ says, owner, at }: StatusSample): string | null => {
    const around = [hasAnswer(at - ANSWERED_WITHIN_MS), hasAnswer(at)];
    if (says === 'not-served')
      return around.includes(false) ? null : 'not served, and clients got answers';
    if (says === 'served' && !around.includes(true)) return 'served, and no client got an answer';
    const near = frames.filter((frame) => Math.abs(frame.at - at) <= ANSWERED_WITHIN_MS);
    const isElsewhere = near.length > 0 && near.every(({ guest }) => guest !== owner);
    return isElsewhere ? `served by node${owner}, and another node answered` : null;
  };
  const mayLagMs = Math.max(STATUS_MAY_LAG_MS, group.monitorMs);
  let first: StatusSample | undefined;
  let previous: StatusSample | undefined;
  for (const sample of samples) {
    // A node that could not be asked for a while has said nothing wrong in that time.
    const goesOn =
      previous?.says === sample.says && sample.at - previous.at < STATUS_MAY_LAG_MS / 2;
    previous = sample;
    const how = disagreement(sample);
    if (how === null) first = undefined;
    else if (first === undefined || !goesOn) first = sample;
    else if (sample.at - first.at > mayLagMs) {
      const message = `node${sample.node} said for ${seconds(sample.at - first.at)}`;
      return [`from ${moment(record, first.at)}, ${message} that ${group.name} is ${how}`];
    }
  }
  return [];
}
