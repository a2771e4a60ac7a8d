/**
 * Where a group may go, read from the committed history alone: under maintenance no owner is told to
 * give it up; and not to a node on which it cannot start, before an
 * operator or a success has changed something.
 */
import type { HistoryEntry } from '../../../../src/cluster/state.ts';
import type { Report } from './report.ts';

const HOPELESS = /^USER_UNKNOWN/;

export class PlacementChecker {
  readonly #report: Report;
  /** Names of groups and nodes, and `cluster`. */
  readonly #maintained = new Set<string>();
  /** By group: nodes on which it cannot start. */
  readonly #hopeless = new Map<string, Set<string>>();
  #seen = 0;

  constructor(report: Report) {
    this.#report = report;
  }

  /** Lines may come again, from other nodes. */
  told(lines: readonly HistoryEntry[]): void {
    for (const line of lines) {
      if (line.index <= this.#seen) continue;
      this.#seen = line.index;
      this.#judge(line);
    }
  }

  #judge(line: HistoryEntry): void {
    const { event, node, detail } = line;
    const group = line.group ?? '';
    switch (event) {
      case 'mode': {
        const subject = line.group ?? node ?? 'cluster';
        // For this order the group must stop and start, as after `online`.
        const isUpTo = detail.startsWith('maintenance up to');
        if (detail.startsWith('maintenance') && !isUpTo) this.#maintained.add(subject);
        else this.#maintained.delete(subject);
        if (detail.startsWith('online') || isUpTo) this.#hopeless.delete(subject);
        break;
      }
      case 'released':
        if (['cluster', group, line.from ?? ''].some((name) => this.#maintained.has(name))) {
          this.#report(
            'left alone under maintenance',
            line.from ?? '',
            `${group} in epoch ${line.epoch}`,
          );
        }
        break;
      case 'forgotten':
        if (!detail.endsWith('by expiry')) this.#hopeless.delete(group);
        break;
      case 'serving':
      case 'defined':
        this.#hopeless.delete(group);
        break;
      case 'takeover-failed':
        if (!HOPELESS.test(detail) || node === null) break;
        this.#hopeless.set(group, (this.#hopeless.get(group) ?? new Set()).add(node));
        break;
      case 'assigned':
        this.#assigned(line, group);
        break;
      default:
        break;
    }
  }

  #assigned({ node, epoch }: HistoryEntry, group: string): void {
    const what = `${group} in epoch ${epoch}`;
    if (this.#hopeless.get(group)?.has(node ?? '') === true) {
      this.#report('no hopeless try', node ?? '', `${what}, where it cannot start`);
    }
  }
}
