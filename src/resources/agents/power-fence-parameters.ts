/**
 * The parameters of a `power-fence` resource. Each device is committed as one word of JSON, since a
 * definition holds only scalars and lists of words; `config/power-devices.ts` writes them.
 */

import { z } from 'zod';
import type { ResourceDefinition } from '../../cluster/definition.ts';
import type { PowerDevice } from '../../fencing/power/fence-agent.ts';
import type { PowerGoal } from '../../fencing/power/power-fence.ts';
import { misconfigured, optionalText, words } from '../parameters.ts';

export type PowerParameters = {
  readonly action: PowerGoal['action'];
  readonly policy: 'required' | 'best-effort';
  readonly devices: readonly (PowerDevice & { readonly node: string })[];
};

/** @throws HoldfastError RESOURCE_MISCONFIGURED */
export function powerParameters(definition: ResourceDefinition): PowerParameters {
  const action = optionalText(definition, 'action') ?? 'off';
  if (action !== 'off' && action !== 'reboot') {
    throw misconfigured(definition, 'action', 'is off or reboot');
  }
  const policy = optionalText(definition, 'policy') ?? 'required';
  if (policy !== 'required' && policy !== 'best-effort') {
    throw misconfigured(definition, 'policy', 'is required or best-effort');
  }
  const devices = words(definition, 'devices').map((word) => device(definition, word));
  if (devices.length === 0) throw misconfigured(definition, 'devices', 'is empty');
  return { action, policy, devices };
}

const amount = z.number().min(0);
const deviceSchema = z.object({
  node: z.string(),
  program: z.string(),
  options: z.record(z.string(), z.string()),
  level: amount,
  delayMs: amount,
  retries: amount,
  retryDelayMs: amount,
  timeoutMs: amount,
  verify: z.boolean(),
});

function device(definition: ResourceDefinition, word: string) {
  try {
    return deviceSchema.parse(JSON.parse(word));
  } catch {
    throw misconfigured(definition, 'devices', 'has an invalid entry');
  }
}
