/**
 * In calm weather the owner of each group holds its disk, with the key of its epoch. An owner that
 * lost the reservation and has not noticed is guarded by nothing.
 */

import { unpackKey } from '../../../../src/fencing/protocol/key.ts';
import type { Epoch } from '../../../../src/lib/ids.ts';
import type { Alert } from '../../../../src/operator/api/operator.ts';
import type { Report } from './report.ts';

export type Held = {
  readonly group: string;
  readonly owner: string;
  readonly epoch: Epoch;
  /** I_T nexus and key; null: nobody holds it. */
  readonly holder: { readonly nexus: string; readonly key: bigint } | null;
};

export class ReservationChecker {
  readonly #report: Report;

  constructor(report: Report) {
    this.#report = report;
  }

  /** The disk of a volume has the keys of its members, and no others. */
  judgeShared(volume: string, members: readonly { epoch: Epoch }[], keys: Iterable<bigint>): void {
    const [wanted, found] = [members, Array.from(keys, unpackKey)].map((all) =>
      [...new Set(all.map(({ epoch }) => epoch))].sort().join(', '),
    );
    if (wanted !== found)
      this.#report(
        'the members hold the disk',
        'world',
        `${volume} has the epochs ${found}, not ${wanted}`,
      );
  }

  /** The key of an older epoch is gone, or the status has an alert that tells of it. */
  judgeOlderKeys(
    { group, owner, epoch }: Omit<Held, 'holder'>,
    keys: Iterable<bigint>,
    alerts: () => readonly Alert[],
  ): void {
    const older = Array.from(keys, unpackKey).find((key) => key.epoch < epoch);
    if (older === undefined) return;
    const tells = ({ name, text }: Alert) =>
      name === group && /fenced node|KEY_SURVIVES/.test(text);
    if (alerts().some(tells)) return;
    const words = `${group}, epoch ${epoch}: the key of epoch ${older.epoch} is still there`;
    this.#report('a key that survives is reported', owner, words);
  }

  judge({ group, owner, epoch, holder }: Held): void {
    const held = holder === null ? null : unpackKey(holder.key).epoch;
    if (holder?.nexus.startsWith(`${owner}:`) === true && held === epoch) return;
    const found = holder === null ? 'nobody holds it' : `${holder.nexus} holds it in ${held}`;
    this.#report('the owner holds the disk', owner, `${group}, epoch ${epoch}: ${found}`);
  }
}
