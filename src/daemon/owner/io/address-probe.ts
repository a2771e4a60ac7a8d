/** Asks the clients' network whether another machine still answers for an address of a group. */
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import type { Output } from '../../effects.ts';
import type { OfKind } from '../../events.ts';
import type { Ports } from '../../world.ts';

/** An agent that cannot ask counts as an answer. The new owner then waits for the whole lease. */
export async function probeAddresses(
  { agents, clock, post }: Pick<Ports, 'agents' | 'clock' | 'post'>,
  { context, timeoutMs }: OfKind<Output, 'probe-addresses'>,
): Promise<void> {
  const ask = async (resource: ResourceDefinition) =>
    await agents.get(resource.type)?.isAnswered?.(resource, context, timeoutMs);
  const answers = context.resources.map((resource) => ask(resource).catch(() => true));
  const isAnswered = (await Promise.all(answers)).includes(true);
  if (isAnswered) await clock.after(timeoutMs / 2);
  post({ kind: 'addresses-probed', group: context.group, epoch: context.epoch, isAnswered });
}
