/** The block layer below one mount of a volume. It repeats what the target has aborted, and reports other errors. */

import type { Status } from '../../../../src/demo/disk/commands.ts';
import type { Epoch, Millis } from '../../../../src/lib/ids.ts';
import type { FreezableClock } from '../freezable-clock.ts';
import { blockOf, type Lun, wordsOf } from '../lun.ts';
import type { San } from '../san.ts';

type Options = {
  readonly lun: Lun;
  readonly san: San;
  readonly host: string;
  readonly kernel: FreezableClock;
  readonly epoch: Epoch;
  /** The call that has failed never returns. */
  readonly failed: (error: string) => void;
};
type Answer = Status | 'aborted' | 'path-lost' | 'timeout';
type Command = (nexus: string, reply: (answer: Answer) => void) => void;

const RETRY_MS: Millis = 3;

export class BlockQueue {
  /** No further command leaves the machine. */
  isCut = false;
  inFlight = 0;
  readonly #options: Options;

  constructor(options: Options) {
    this.#options = options;
  }

  /** The disk would accept a write, now or after a thaw. */
  get canWrite(): boolean {
    const { lun, host, kernel } = this.#options;
    if (this.isCut || kernel.ended) return false;
    const { reservation, registrations } = lun.target.inspect();
    return !reservation || lun.options.paths.some((path) => registrations.has(`${host}:${path}`));
  }

  /** A block holds one number. It is 0 at first. */
  async read(block: number): Promise<number> {
    let found = 0;
    await this.#complete((nexus, reply) => {
      const answer = this.#options.lun.target.read(nexus, block);
      if (typeof answer === 'string' || 'check' in answer) return reply(answer);
      found = Number(wordsOf(answer.data ?? ''));
      reply('good');
    });
    return found;
  }

  /** Resolves when the block is on the medium (FUA). */
  async write(block: number, value: number): Promise<void> {
    const { lun, epoch, san, host } = this.#options;
    if (san.failsWrite(host, this.#path() ?? 'a')) this.#fail('io-error');
    await this.#complete((nexus, reply) => {
      const status = lun.write(nexus, block, blockOf(epoch, `${value}`), (isLanded) =>
        reply(isLanded ? lun.target.synchronizeCache(nexus) : 'aborted'),
      );
      if (status !== 'good') reply(status);
    });
  }

  #complete(command: Command): Promise<void> {
    return new Promise((done) => this.#send(command, done));
  }

  #send(command: Command, done: () => void): void {
    if (this.isCut) return;
    const { lun, san, host, kernel } = this.#options;
    const path = this.#path() ?? 'a';
    this.inFlight += 1;
    san.send<Answer>({
      host,
      path,
      kernel,
      arrive: (reply) => (lun.isBusy ? reply('busy') : command(`${host}:${path}`, reply)),
      answer: (answer) => {
        this.inFlight -= 1;
        if (this.isCut) return;
        const isLost = answer === 'path-lost' && !lun.options.queues && !this.#path();
        if (answer === 'good') done();
        else if (isLost || answer === 'reservation-conflict') this.#fail(answer);
        else kernel.alarm(RETRY_MS, () => this.#send(command, done));
      },
    });
  }

  #fail(error: string): void {
    this.isCut = true;
    this.#options.failed(error);
  }

  #path(): string | undefined {
    const { lun, san, host } = this.#options;
    return lun.options.paths.find((path) => !san.path(host, path).cut);
  }
}
