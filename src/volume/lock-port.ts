/** Port: the kernel's requests for fcntl locks, for all volumes of this machine. See `cluster/file-locks/README.md`. */
import type { LockAnswer, LockRequest } from '../cluster/file-locks/schema.ts';

export type KernelRequest = { readonly lockspaceId: number; readonly request: LockRequest };
export type KernelAnswer = LockAnswer & { readonly lockspaceId: number };

export type LockPort = {
  /**
   * Forgets the request of the previous call, and waits for the next one. A request outlives its daemon: the first call
   * of a new daemon gives the one that was not forgotten, with the same sequence.
   */
  next(): Promise<KernelRequest>;
  /** An answer may come twice. The kernel ignores one that no process waits for. */
  answer(answer: KernelAnswer): void;
  close(): void;
};
