/**
 * Sends the commands of one path one after the other, also when the storage pauses.
 *
 * A caller may give up, but the kernel cannot call its command back. So that command keeps its place, and no later
 * command overtakes it (P2). A command whose caller gives up while it waits here is never sent.
 *
 * One abandoned read may be overtaken. The reset of another node can end a command without an answer, and that must
 * not close the path until the kernel's timeout.
 */
import type { Millis } from '../../lib/ids.ts';
import { STORAGE_PAUSE_MS } from '../../lib/storage-pause.ts';

/**
 * The timeout that the kernel gets for a command. When it ends, the kernel aborts the command, then resets the disk
 * and the session, and may take the disk offline. That harms the application's writes, so it must outlast a pause.
 */
export const KERNEL_TIMEOUT_MS: Millis = 2 * STORAGE_PAUSE_MS;

const MOST_UNDER_WAY = 2;

export type Turn = {
  readonly signal: AbortSignal;
  /** The command changes nothing on the disk. */
  readonly isRead: boolean;
};

export class CommandQueue {
  readonly #underWay = new Set<Turn>();
  /** In the order of the calls, each with the function that ends its wait. */
  readonly #waiting = new Map<Turn, (mayGo: boolean) => void>();
  readonly #whenIdle: (() => void)[] = [];

  /** Null: the signal aborted before the command was sent. A command that was sent is awaited to its end. */
  async run<T>({ signal, isRead }: Turn, send: () => Promise<T>): Promise<T | null> {
    if (signal.aborted) return null;
    const turn = { signal, isRead };
    const advance = () => this.#advance();
    signal.addEventListener('abort', advance, { once: true });
    try {
      const mayGo = await new Promise<boolean>((resolve) => {
        this.#waiting.set(turn, resolve);
        advance();
      });
      return mayGo ? await send() : null;
    } finally {
      signal.removeEventListener('abort', advance);
      this.#underWay.delete(turn);
      advance();
    }
  }

  /** Resolves when no command is under way or waiting. */
  idle(): Promise<void> {
    return new Promise((resolve) => {
      this.#whenIdle.push(resolve);
      this.#advance();
    });
  }

  #advance(): void {
    for (const [turn, endWait] of this.#waiting) {
      const { aborted } = turn.signal;
      if (!aborted && !this.#isOpen()) continue;
      this.#waiting.delete(turn);
      if (!aborted) this.#underWay.add(turn);
      endWait(!aborted);
    }
    if (this.#underWay.size === 0) for (const resolve of this.#whenIdle.splice(0)) resolve();
  }

  #isOpen(): boolean {
    const mayPass = [...this.#underWay].every(({ isRead, signal }) => isRead && signal.aborted);
    return mayPass && this.#underWay.size < MOST_UNDER_WAY;
  }
}
