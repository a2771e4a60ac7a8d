/** No client hangs: a second after the next owner serves, each client of the earlier one has been told. */
import { assignmentsOf, type RoundRecord, type Wait } from '../recording/record.ts';
import { type Checker, moment, overlap, seconds } from './checker.ts';

/** A slower `detection` belongs to slower machines. */
const toldWithinMs = ({ timeouts }: RoundRecord) => Math.max(1_000, 2 * timeouts.detectionMs);

export const hungClients: Checker = {
  name: 'hung-clients',
  excusedByStallMs: (record) => toldWithinMs(record) / 2,
  lacks: ({ waits }) => (waits.length > 0 ? null : 'no service keeps a silent connection open'),
  check: (record) => record.waits.flatMap((wait) => findingsOf(record, wait)),
};

function findingsOf(record: RoundRecord, { group, connectedAt, endedAt }: Wait): readonly string[] {
  if (connectedAt === null) return [`deaf: the silent client of ${group} could not connect`];
  const [first, ...later] = assignmentsOf(record, group);
  const serving = record.log.find(
    ({ event, facts }) =>
      event === `group ${group} is serving here` && Number(facts['epoch']) > (first?.epoch ?? 0),
  );
  if (serving === undefined) return [];
  const { node } = serving;
  const { routeLagMs = 0 } = record.groups.find(({ name }) => name === group) ?? {};
  const dueAt = serving.at + toldWithinMs(record) + routeLagMs;
  const waitedUntilAt = endedAt ?? record.toAt;
  if (waitedUntilAt <= dueAt) return [];
  // docs/configure/clients.md: "The next owner's daemon started after the old owner failed."
  const hasLostList = record.log.some(
    (entry) => entry.node === node && entry.event === 'starting' && entry.at <= dueAt,
  );
  // docs/configure/clients.md: "The next owner cannot reach the client when it takes the address."
  const assignedAt = later.find(({ epoch }) => epoch === Number(serving.facts['epoch']))?.at;
  const takeover = { fromAt: assignedAt ?? record.fromAt, untilAt: dueAt };
  const isDisturbed = record.faults.some(
    (fault) => (fault.node === node || fault.reach === 'cluster') && overlap(fault, takeover),
  );
  if (hasLostList || isDisturbed) return [];
  const since = `node${node} served ${group} from ${moment(record, serving.at)}`;
  return [
    `${since}, and an earlier client still waited ${seconds(waitedUntilAt - serving.at)} later`,
  ];
}
