/**
 * Node answers SIGUSR1 with a debugger on 127.0.0.1, which gives each local user the rights of the process.
 * So Holdfast starts each of its processes with `NO_DEBUGGER`.
 *
 * Reference: Node's `--disable-sigusr1`; pthread_sigmask(3).
 */
import { constants } from 'node:os';
import { cLibrary } from '../native.ts';

export const NO_DEBUGGER = '--disable-sigusr1';

const SIG_UNBLOCK = 1;
const SIGSET_BYTES = 128;

/** Calls `reopen` at the two signals that tools for log rotation send: SIGHUP and SIGUSR1. */
export function onLogRotation(reopen: () => void): void {
  process.on('SIGHUP', reopen);
  process.on('SIGUSR1', reopen);
  // With `NO_DEBUGGER`, Node leaves the signal blocked.
  const set = Buffer.alloc(SIGSET_BYTES);
  set.writeUInt32LE(1 << (constants.signals.SIGUSR1 - 1));
  cLibrary().pthreadSigmask(SIG_UNBLOCK, set, Buffer.alloc(SIGSET_BYTES));
}
