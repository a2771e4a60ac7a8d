/**
 * P1, on what the nodes have committed: an epoch is given out once, epochs grow, and state machines
 * that have applied the same entry are equal (Raft §5.3).
 */
import { hash } from 'node:crypto';
import type { ClusterState, HistoryEntry } from '../../../../src/cluster/state.ts';
import type { Report } from './report.ts';

export class OwnershipChecker {
  readonly #report: Report;
  readonly #owners = new Map<number, string>();
  /** By index, a print of the state. */
  readonly #states = new Map<number, string>();
  readonly #prints = new WeakMap<object, string>();
  assignments = 0;

  constructor(report: Report) {
    this.#report = report;
  }

  applied(node: string, index: number, before: ClusterState, after: ClusterState): void {
    this.state(node, index, after);
    const seen = before.history.at(-1)?.index ?? 0;
    for (let at = after.history.length - 1; at >= 0; at -= 1) {
      const entry = after.history[at];
      if (entry === undefined || entry.index <= seen) break;
      if (entry.event === 'assigned') this.assigned(node, entry, before.lastEpoch);
    }
  }

  state(node: string, index: number, state: ClusterState): void {
    const { lastEpoch, groups, members, invitations, usedNames } = state;
    const parts = [...Object.values(groups), members, invitations, usedNames];
    const print = `${lastEpoch} ${parts.map((part) => this.#printOf(part)).join(' ')}`;
    const known = this.#states.get(index);
    if (known === undefined) this.#states.set(index, print);
    else if (known !== print) this.#report('one state', node, `differs after entry ${index}`);
  }

  /** `apply` makes a new object exactly when something in it changed. */
  #printOf(part: object): string {
    const known = this.#prints.get(part);
    if (known !== undefined) return known;
    // A group's definition is large, and rarely changes.
    const brief =
      'definition' in part ? { ...part, definition: this.#printOf(Object(part.definition)) } : part;
    const print = hash('md5', JSON.stringify(brief), 'base64');
    this.#prints.set(part, print);
    return print;
  }

  assigned(node: string, { epoch, group, node: to }: HistoryEntry, lastEpoch: number): void {
    const owner = `${group} on ${to}`;
    const known = this.#owners.get(epoch);
    if (known === undefined) {
      this.#owners.set(epoch, owner);
      this.assignments += 1;
    } else if (known !== owner) {
      this.#report('one owner per epoch', node, `epoch ${epoch}: ${known} and ${owner}`);
    }
    if (epoch <= lastEpoch) {
      this.#report('epochs grow', node, `epoch ${epoch} after ${lastEpoch}`);
    }
  }
}
