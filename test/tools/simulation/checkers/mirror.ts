/**
 * P2 and P3 for one mirror, judged on its disks. A leg that the log calls current has every acknowledged record on its
 * medium at each instant, because both machines may lose their power now.
 *
 * Reference: src/mirror/README.md, "Why it is safe".
 */
import type { Epoch } from '../../../../src/lib/ids.ts';
import type { Report } from './report.ts';

type Ownership = { readonly owner: string | null; readonly epoch: Epoch };

export class MirrorChecker {
  /** The nodes with a current leg, by the newest committed entry. */
  current: readonly string[] = [];
  /** The newest epoch that has opened the device. */
  takenBy: Epoch = 0;
  #taker: string | null = null;
  #ownership: Ownership | undefined;
  readonly #acknowledged: string[] = [];
  readonly #report: Report;
  readonly #durableOn: (node: string) => readonly string[];

  constructor(report: Report, group: string, durableOn: (node: string) => readonly string[]) {
    this.#report = (rule, node, words) => report(rule, node, `${group}: ${words}`);
    this.#durableOn = durableOn;
  }

  committed(current: readonly string[], ownership: Ownership | undefined): void {
    for (const node of current)
      if (!this.current.includes(node)) this.#expectOn(node, this.#acknowledged);
    this.current = current;
    this.#ownership = ownership;
  }

  acknowledged(record: string): void {
    this.#acknowledged.push(record);
    for (const node of this.current) this.#expectOn(node, [record]);
  }

  /** A file system opens the device. An owner that was replaced meanwhile cannot know that. */
  opened(node: string, epoch: Epoch): void {
    if (epoch < this.takenBy) return;
    this.takenBy = epoch;
    this.#taker = node;
    const isOwner = this.#ownership?.owner === node && this.#ownership.epoch === epoch;
    if (isOwner && !this.current.includes(node))
      this.#report('no stale leg serves', node, `it is mounted in epoch ${epoch}`);
  }

  /** An old owner may still write to its own leg, which is stale. */
  landed(node: string, epoch: Epoch): void {
    if (node !== this.#taker || epoch >= this.takenBy) return;
    const words = `a write of epoch ${epoch} lands after epoch ${this.takenBy} has the leg`;
    this.#report('no late write', node, words);
  }

  /** The kernel writes to both legs. */
  compared(differing: readonly number[]): void {
    if (differing.length > 0)
      this.#report('the legs are equal', 'world', `they differ in the chunks ${differing}`);
  }

  #expectOn(node: string, records: readonly string[]): void {
    const durable = this.#durableOn(node);
    const lost = records.find((record) => !durable.includes(record));
    if (lost !== undefined)
      this.#report('a current leg has every record', node, `it lacks ${lost}`);
  }
}
