/** A table of locks that takes one call after the other. */
import { NO_LOCKS } from '../../../src/cluster/file-locks/schema.ts';
import { sessionOf, withRequest } from '../../../src/cluster/file-locks/table.ts';
import { aRequest, type Call } from '../../volume/lock-kernel.ts';

export class ATable {
  locks = NO_LOCKS;
  #sequence = 0;

  /** The results that the member's kernel gets. `conflict` stands for a `test` that found a lock. */
  ask(epoch: number, call: Call): string {
    const request = aRequest(call, ++this.#sequence);
    this.locks = withRequest(this.locks, { epoch, number: epoch, request });
    const { answers } = sessionOf(this.locks, epoch);
    return answers.map(({ result, conflict }) => (conflict ? 'conflict' : result)).join();
  }

  get holders(): number[] {
    return this.locks.held.map(({ epoch }) => epoch);
  }
}
