/** Performs `answer-locks` on the port for fcntl locks, which it opens at the first call. */
import type { LockPort } from '../../../volume/lock-port.ts';
import type { Output } from '../../effects.ts';
import type { OfKind } from '../../events.ts';
import type { Ports } from '../../world.ts';

export class LockCaller {
  readonly #ports: Ports;
  #port: Promise<LockPort> | undefined;
  #isStopped = false;

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** A failure ends the daemon, because a lost answer would shift all later ones. The next daemon repeats it. */
  perform({ answers, takesNext }: OfKind<Output, 'answer-locks'>): void {
    const { openLocks, post, crash } = this.#ports;
    this.#port ??= openLocks?.();
    this.#port
      ?.then(async (port) => {
        if (this.#isStopped) return;
        for (const answer of answers) port.answer(answer);
        if (takesNext) post({ kind: 'lock-request', ...(await port.next()) });
      })
      .catch(crash);
  }

  stop(): void {
    this.#isStopped = true;
    this.#port?.then((port) => port.close()).catch(() => {}); // `perform` has reported it.
  }
}
