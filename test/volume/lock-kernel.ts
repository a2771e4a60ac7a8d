/** The kernel's side of fcntl locks on one machine, for one boot. It matches answers as `fs/dlm/plock.c` does. */
import { type LockRequest, toWide } from '../../src/cluster/file-locks/schema.ts';
import type { KernelAnswer, KernelRequest, LockPort } from '../../src/volume/lock-port.ts';

export type Call = {
  readonly verb: LockRequest['verb'];
  readonly owner?: number;
  readonly user?: number;
  readonly file?: number;
  readonly start?: number;
  readonly end?: number | bigint;
  readonly isExclusive?: boolean;
};

/** By default, owner 1 wants all of file 1 for itself. */
export function aRequest(call: Call, sequence: number): LockRequest {
  const { verb, owner = 1, file = 1, start = 0, end = 2n ** 63n, isExclusive = true } = call;
  const range = { start: toWide(start), end: toWide(end) };
  return {
    sequence,
    verb,
    pid: owner,
    user: call.user ?? 0,
    owner: toWide(owner),
    file: toWide(file),
    ...range,
    isExclusive,
  };
}

type Operation = KernelRequest & { readonly done: (answer: KernelAnswer) => void };
const MATCHED = ['file', 'owner', 'pid', 'start', 'end', 'isExclusive'] as const;

export class LockKernel {
  readonly #unread: Operation[] = [];
  readonly #unanswered: Operation[] = [];
  /** What the real port keeps in its mapped file. */
  #kept: KernelRequest | null = null;
  #reader: ((request: KernelRequest) => void) | null = null;
  #sequence = 0;

  /** A process calls fcntl. `done` gets the answer, but not for a `close`. Returns the request's sequence. */
  call(lockspaceId: number, call: Call, done: Operation['done'] = () => {}): number {
    this.#unread.push({ lockspaceId, request: aRequest(call, ++this.#sequence), done });
    this.#give();
    return this.#sequence;
  }

  /** The port of one daemon. */
  open(): LockPort {
    let isFirst = true;
    this.#reader = null;
    return {
      next: () =>
        new Promise((resolve) => {
          if (!isFirst) this.#kept = null;
          isFirst = false;
          if (this.#kept === null) this.#reader = resolve;
          else resolve(this.#kept);
          this.#give();
        }),
      answer: (answer) => this.#match(answer),
      close: () => {},
    };
  }

  #give(): void {
    const operation = this.#reader === null ? undefined : this.#unread.shift();
    if (operation === undefined) return;
    const { lockspaceId, request } = operation;
    if (request.verb !== 'close') this.#unanswered.push(operation);
    this.#kept = { lockspaceId, request };
    this.#reader?.(this.#kept);
    this.#reader = null;
  }

  #match(answer: KernelAnswer): void {
    const fits = (request: LockRequest) =>
      answer.request.verb === 'wait'
        ? request.verb === 'wait' && MATCHED.every((key) => request[key] === answer.request[key])
        : request.verb !== 'wait';
    const at = this.#unanswered.findIndex(
      (operation) => operation.lockspaceId === answer.lockspaceId && fits(operation.request),
    );
    if (at >= 0) this.#unanswered.splice(at, 1)[0]?.done(answer);
  }
}
