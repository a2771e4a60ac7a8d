/**
 * An application may have ended because a write failed, or because the disk was taken away. The page cache then holds
 * data that were never written, and a new process would serve them as durable (P3). So before an application starts
 * again, each disk proves that it is still reserved, and each mount that all its writes have arrived.
 *
 * The proof is the `start` of storage that has started already. It counts only if it begins after the writer has ended.
 */
import { assert } from '../lib/assert.ts';
import type { Slot } from './run-slots.ts';

/** given -> due -> asked -> given. Another writer that ends makes an `asked` proof `due` again. */
type Stage = 'given' | 'due' | 'asked';

export class StorageProof {
  /** By disk or mount. Missing: `given`. */
  private readonly open = new Map<string, Stage>();
  /** A writer has ended, and no application has waited for a start since. */
  private isPutOff = false;

  stageOf({ definition }: Slot): Stage {
    return this.open.get(definition.name) ?? 'given';
  }

  get isGiven(): boolean {
    return this.open.size === 0;
  }

  get isOwed(): boolean {
    return this.isPutOff;
  }

  /** A writer has ended, perhaps for good. A proof can end the run, so it waits until an application needs it. */
  owe(): void {
    this.isPutOff = true;
  }

  /** Storage that has not started needs no proof. */
  demand(storage: readonly Slot[]): void {
    this.isPutOff = false;
    for (const slot of storage) {
      if (slot.action.is('started') || this.stageOf(slot) === 'asked')
        this.open.set(slot.definition.name, 'due');
    }
  }

  /** This mount cannot give its proof, so it is mounted again. */
  demandAgain({ definition }: Slot): void {
    this.open.set(definition.name, 'due');
  }

  ask(slot: Slot): void {
    assert(this.stageOf(slot) === 'due', `no proof of ${slot.definition.name} is due`);
    this.open.set(slot.definition.name, 'asked');
  }

  /** Its `start` has succeeded. */
  answer(slot: Slot): void {
    if (this.stageOf(slot) === 'asked') this.open.delete(slot.definition.name);
  }
}
