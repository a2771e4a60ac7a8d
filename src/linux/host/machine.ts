/** The graceful reboot of this machine. */
import { readFileSync } from 'node:fs';
import { HoldfastError } from '../../lib/error.ts';
import { run } from '../process/run.ts';

export type Machine = {
  /** Differs after each boot. */
  readonly bootId: string;
  /** Resolves when the shutdown has begun. Null: this process may not reboot the machine. */
  readonly reboot: (() => Promise<void>) | null;
};

/** Only a service may reboot. A daemon that a person or a demo has started must not take the machine down. */
export function thisMachine({ isService }: { readonly isService: boolean }): Machine {
  if (!isService || process.getuid?.() !== 0) return { bootId: '', reboot: null };
  return { bootId: readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim(), reboot };
}

async function reboot(): Promise<void> {
  const { status, stderr } = await run(['systemctl', 'reboot'], { timeoutMs: 60_000 });
  // A signal means that the shutdown has ended the command.
  if (status > 0 && status < 128)
    throw new HoldfastError('REBOOT_FAILED', { detail: stderr.trim() });
}
