/**
 * Probes the new addresses of a running group before `apply` stops it. The owner would refuse a taken address too, but
 * only at the next start, and the group would stay down until somebody corrects the typing error.
 */
import { KINDS } from '../../cluster/claims/kinds.ts';
import { claimsIn } from '../../cluster/claims/rule.ts';
import { HoldfastError } from '../../lib/error.ts';
import { monotonicClock } from '../../linux/clock.ts';
import { hasAddress } from '../../linux/network/network.ts';
import { DuplicateCheck } from '../../resources/types/floating-ip/duplicate-check.ts';
import type { ApplyAnswer } from '../api/operator.ts';
import { type CommandContext, stateOf } from './command.ts';

/** Does nothing for a user other than root, who cannot send a probe. @throws HoldfastError ADDRESS_TAKEN */
export async function refuseTakenAddresses(
  context: CommandContext,
  { changes }: ApplyAnswer,
): Promise<void> {
  const addresses = changes
    .flatMap(({ interrupts, definitions }) =>
      interrupts && definitions ? definitions.after.resources : [],
    )
    .filter(
      ({ type, parameters }) => type === 'floating-ip' && parameters['duplicate-check'] !== false,
    )
    .map(({ parameters }) => String(parameters['address']));
  if (addresses.length === 0 || process.getuid?.() !== 0) return;
  const claims = claimsIn(await stateOf(context)).flat();
  const ours = new Set<string | null>(claims.map(({ value }) => value));
  const check = new DuplicateCheck(monotonicClock);
  const probes = addresses.map(async (address) => {
    if (ours.has(KINDS['IP address'].spell(address))) return;
    const holder = (await hasAddress(address))
      ? 'this node'
      : await check.holderInNetworkOf(address);
    if (holder === null) return;
    throw new HoldfastError('ADDRESS_TAKEN', { detail: `${holder} already has ${address}` });
  });
  await Promise.all(probes);
}
