/**
 * A power fence switches off only a machine with an epoch that may still run the fenced application. An order counts
 * even if the board ignores it. The fenced application never exists twice, not even on a frozen machine.
 *
 * The checker keeps its own account from the committed lines, and does not read the duties in the state.
 */
import type { HistoryEntry } from '../../../../src/cluster/state.ts';
import type { Report } from './report.ts';

/** An epoch whose fence has succeeded. `endIndex`: the entry that proves it down. */
type Fenced = { readonly node: string; readonly epoch: number; endIndex: number };

/** `isExcused`: its clock stalled, and it cannot know that yet. */
type Sender = { readonly name: string; readonly appliedIndex: number; readonly isExcused: boolean };

export class PowerChecker {
  readonly #report: Report;
  readonly #fenced = new Map<string, Fenced[]>();
  /** By group: the index of its newest `serving`. */
  readonly #servedIndex = new Map<string, number>();
  orders = 0;

  constructor(report: Report) {
    this.#report = report;
  }

  /** Each line once, in order. */
  committed({ event, index, group, epoch, node }: HistoryEntry): void {
    const own = this.#fenced.get(group ?? '') ?? [];
    const end = (epochs: readonly Fenced[]): void => {
      for (const fenced of epochs) fenced.endIndex = Math.min(fenced.endIndex, index);
    };
    if (event === 'stopped') end(own.filter((fenced) => fenced.epoch === epoch));
    if (event === 'serving') this.#servedIndex.set(group ?? '', index);
    // The name belongs to another machine from now on.
    if (event === 'member-admitted')
      end([...this.#fenced.values()].flat().filter((fenced) => fenced.node === node));
    if (event !== 'power-fenced' || group === null || node === null) return;
    end(own);
    this.#fenced.set(group, [...own, { node, epoch, endIndex: Infinity }]);
  }

  /** The sender cannot know of entries that are on their way. But a later epoch serves only after its lease is over. */
  ordered(group: string, target: string, by: Sender): void {
    this.orders += 1;
    const servedIndex = by.isExcused ? 0 : (this.#servedIndex.get(group) ?? 0);
    const knownIndex = Math.max(by.appliedIndex, servedIndex);
    const epochs = this.#fenced.get(group) ?? [];
    if (epochs.some(({ node, endIndex }) => node === target && endIndex > knownIndex)) return;
    this.#report('no needless power fence', by.name, `orders ${target} off for ${group}`);
  }

  /** The machines on which the fenced application has a process. */
  alive(group: string, hosts: readonly string[]): void {
    if (hosts.length < 2) return;
    this.#report('one fenced application', hosts.join(' and '), `${group}/app exists on both`);
  }
}
