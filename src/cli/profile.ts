/**
 * Explains the times of a new node. They are measured unless the operator names a profile. A host can pause a
 * virtual machine for longer than the profile `fast` waits for a heartbeat, so that choice gets a warning.
 */
import { readFile } from 'node:fs/promises';
import { PROFILES, type Profile, type Times } from '../config/types.ts';
import { durationText } from '../lib/duration.ts';
import { HoldfastError } from '../lib/error.ts';
import { run } from '../system/process/run.ts';
import type { Lines } from './terminal.ts';

type Choice = { readonly profile: Profile | 'measured'; readonly why: Lines };

/** The hypervisor below this machine, such as `kvm`. Null: none was found. */
export async function findHypervisor(): Promise<string | null> {
  const said = await run(['systemd-detect-virt', '--vm'], { timeoutMs: 5_000 }).catch(() => null);
  const name = said?.stdout.trim() ?? '';
  if (name !== '') return name === 'none' ? null : name;
  const processors = await readFile('/proc/cpuinfo', 'utf8').catch(() => '');
  return /^flags.* hypervisor\b|User Mode Linux/m.test(processors) ? 'unknown hypervisor' : null;
}

/** @throws {HoldfastError} CONFIG_INVALID */
export function chooseProfile(wanted: string | undefined, hypervisor: string | null): Choice {
  const profile = PROFILES.find((one) => one === wanted);
  if (profile !== undefined) {
    return { profile, why: ['You chose it with --profile.', ...warnOfPauses(profile, hypervisor)] };
  }
  if (wanted !== undefined) {
    throw new HoldfastError('CONFIG_INVALID', { detail: '--profile is fast or safe' });
  }
  return {
    profile: 'measured',
    why: ['The members adjust them to these machines: see `holdfast why times`.'],
  };
}

export function warnOfPauses(profile: string, hypervisor: string | null): Lines {
  if (profile !== 'fast' || hypervisor === null) return [];
  return [mayPause(hypervisor), 'Warning: with these times, a short pause causes a failover.'];
}

export function renderTimes(profile: string, { detectionMs, leaseMs }: Times, why: Lines): Lines {
  const [dead, lease] = [detectionMs, leaseMs].map(durationText);
  const kind = PROFILES.some((one) => one === profile) ? `profile ${profile}` : profile;
  const first = `Times: ${kind}. A silent node is dead after ${dead}. A lease lasts ${lease}.`;
  return [first, ...why.map((line) => `  ${line}`)];
}

function mayPause(hypervisor: string): string {
  return `This is a virtual machine (${hypervisor}), and its host may pause it.`;
}
