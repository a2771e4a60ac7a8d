/** Chooses and explains the timeouts of a new node. A virtual machine needs a longer timeout: its host may pause it. */
import { readFile } from 'node:fs/promises';
import {
  DEFAULT_TIMEOUTS,
  objectionTo,
  type Timeouts,
  VIRTUAL_MACHINE_TIMEOUTS,
} from '../../cluster/timing.ts';
import { writtenDuration } from '../../lib/duration.ts';
import { HoldfastError } from '../../lib/error.ts';
import { run } from '../../linux/process/run.ts';
import { timeoutsText } from '../../operator/explain/why-timeouts.ts';
import type { Lines } from '../render/terminal.ts';

export type TimeoutOptions = { readonly detection?: number; readonly lease?: number };

/** The hypervisor below this machine, such as `kvm`. Null: none was found. */
export async function findHypervisor(): Promise<string | null> {
  const result = await run(['systemd-detect-virt', '--vm'], { timeoutMs: 5_000 }).catch(() => null);
  const name = result?.stdout.trim() ?? '';
  if (name !== '') return name === 'none' ? null : name;
  const cpuinfo = await readFile('/proc/cpuinfo', 'utf8').catch(() => '');
  return /^flags.* hypervisor\b|User Mode Linux/m.test(cpuinfo) ? 'unknown hypervisor' : null;
}

/** @throws {HoldfastError} TIMEOUTS_INVALID */
export function chooseTimeouts(
  { detection, lease }: TimeoutOptions,
  hypervisor: string | null,
): Timeouts {
  const usual = hypervisor === null ? DEFAULT_TIMEOUTS : VIRTUAL_MACHINE_TIMEOUTS;
  const timeouts = { detectionMs: detection ?? usual.detectionMs, leaseMs: lease ?? usual.leaseMs };
  const objection = objectionTo(timeouts);
  if (objection === null) return timeouts;
  throw new HoldfastError('TIMEOUTS_INVALID', { detail: objection.detail });
}

export function renderTimeouts(timeouts: Timeouts, hypervisor: string | null): Lines {
  if (hypervisor === null) return [timeoutsText(timeouts)];
  const { detectionMs } = VIRTUAL_MACHINE_TIMEOUTS;
  const [own, virtual, usual] = [timeouts, VIRTUAL_MACHINE_TIMEOUTS, DEFAULT_TIMEOUTS].map((set) =>
    writtenDuration(set.detectionMs),
  );
  return [
    timeoutsText(timeouts),
    `  This is a virtual machine (${hypervisor}), and its host may pause it.`,
    timeouts.detectionMs < detectionMs
      ? `  Warning: a short pause causes a failover. Consider \`detection: ${virtual}\`.`
      : `  So \`detection\` is ${own}. Physical machines use ${usual}.`,
  ];
}
