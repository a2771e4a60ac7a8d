/** No daemon and no guardian ends unless a fault ends it, and no node resets itself. */
import type { JournalEntry } from '../journal.ts';
import { type LogEntry, sentenceOf } from '../recording/log-tail.ts';
import type { Recording } from '../recording/record.ts';
import { type Checker, moment, periodOf } from './checker.ts';

export const SELF_FENCE = /^this machine resets itself|may not reset this machine/;
const LAST_WORDS = /^the (daemon ends|daemon does not start|guardian does not start)/;
/** Of Node, and of an assertion. */
const TRACE = /FATAL ERROR|Segmentation fault|\b(Type|Range|Reference|Assertion)Error\b/;
/** The unit's `WatchdogSec` is twice this, and the daemon reports at least this often. */
const WATCHDOG_MAY_STRIKE_MS = 5_000;

export const crashes: Checker<Recording> = {
  name: 'crashes',
  check: (record) => {
    if (record.statuses.length === 0 && record.log.length === 0)
      return ['deaf: no daemon has said anything'];
    const tell = (entry: LogEntry) =>
      `node${entry.node} at ${moment(record, entry.at)}: ${sentenceOf(entry)}`;
    const lastWords = record.log.filter(
      (entry) =>
        SELF_FENCE.test(entry.event) ||
        LAST_WORDS.test(entry.event) ||
        TRACE.test(sentenceOf(entry)),
    );
    return [...lastWords.map(tell), ...record.nodes.flatMap((node) => silentEnds(record, node))];
  },
};

/** A process that a signal has ended leaves no last words, but it has a successor. */
function silentEnds(record: Recording, node: number): readonly string[] {
  const logged = (pattern: RegExp) =>
    record.log.filter((entry) => entry.node === node && pattern.test(entry.event)).length;
  const ordered = (holds: (entry: JournalEntry) => boolean) =>
    record.journal.filter((entry) => 'node' in entry && entry.node === node && holds(entry)).length;
  const ends = {
    daemon: logged(/^starting$/) - ordered((entry) => bringsNewDaemon(entry, record)),
    guardian:
      logged(/^the guardian ended/) -
      ordered((entry) => 'process' in entry && entry.process === 'guardian'),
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
  return standsStill && untilAt - fromAt >= WATCHDOG_MAY_STRIKE_MS;
}
