/** No daemon and no guardian ends unless a fault ends it, and no node resets itself. */
import type { JournalEntry } from '../journal.ts';
import { type LogEntry, sentenceOf } from '../recording/log-tail.ts';
import type { Recording } from '../recording/record.ts';
import { type Checker, moment, periodOf } from './checker.ts';

export const SELF_FENCE = /^this machine resets itself|may not reset this machine/;
const LAST_MESSAGES = /^the (daemon ends|daemon does not start|guardian does not start)/;
/** Of Node, and of an assertion. */
const TRACE = /FATAL ERROR|Segmentation fault|\b(Type|Range|Reference)Error\b|\bAssertionFailure\b/;
/** systemd's watchdog never strikes within the lease, nor within this half of the unit's `WatchdogSec`. */
const WATCHDOG_MAY_STRIKE_MS = 5_000;

export const crashes: Checker<Recording> = {
  name: 'crashes',
  check: (record) => {
    if (record.statuses.length === 0 && record.log.length === 0)
      return ['deaf: no daemon has said anything'];
    const tell = (entry: LogEntry) =>
      `node${entry.node} at ${moment(record, entry.at)}: ${sentenceOf(entry)}`;
    const lastOutput = record.log.filter(
      (entry) =>
        SELF_FENCE.test(entry.event) ||
        LAST_MESSAGES.test(entry.event) ||
        TRACE.test(sentenceOf(entry)),
    );
    return [...lastOutput.map(tell), ...record.nodes.flatMap((node) => silentEnds(record, node))];
  },
};

/** A process that a signal has ended leaves no last messages, but it has a successor. */
function silentEnds(record: Recording, node: number): readonly string[] {
  /** Each fault explains one end that comes after its beginning. */
  const unexplained = (sign: RegExp, isCause: (entry: JournalEntry) => boolean) => {
    const causes = record.journal.filter(
      (entry) => 'node' in entry && entry.node === node && isCause(entry),
    );
    const signs = record.log.filter((entry) => entry.node === node && sign.test(entry.event));
    let explained = 0;
    for (const { at } of signs)
      if (causes.filter(({ fromAt }) => fromAt <= at).length > explained) explained += 1;
    return signs.length - explained;
  };
  const ends = {
    daemon: unexplained(/^starting$/, (entry) => bringsNewDaemon(entry, record)),
    guardian: unexplained(
      /^the guardian ended/,
      (entry) => 'process' in entry && entry.process === 'guardian',
    ),
  };
  return Object.entries(ends).flatMap(([process, count]) =>
    count > 0
      ? `the ${process} of node${node} has ended ${count} times without a fault that ends it`
      : [],
  );
}

function bringsNewDaemon(entry: JournalEntry, record: Recording): boolean {
  if (entry.kind === 'daemon-started') return true;
  if (entry.kind === 'killed') return entry.process === 'daemon';
  const standsStill =
    entry.kind === 'frozen' || (entry.kind === 'hung' && entry.process === 'daemon');
  const { fromAt, untilAt } = periodOf(entry, record);
  return standsStill && mayWatchdogStrike(untilAt - fromAt, record.timeouts);
}

/** Whether systemd may replace a daemon that has stalled for this long. */
export function mayWatchdogStrike(
  stillMs: number,
  { leaseMs }: { readonly leaseMs: number },
): boolean {
  return stillMs >= Math.max(WATCHDOG_MAY_STRIKE_MS, leaseMs);
}
