/**
 * A floating address for the demo, which has no rights to set real ones. The node announces the address on an emulated
 * segment (`src/demo/cluster/segment.ts`), and the last announcement wins.
 *
 * There is no packet filter. Only the next owner's announcement takes the traffic from a frozen node.
 */

import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { askSegment, type SegmentRequest } from '../../../linux/network/segment-client.ts';
import type { Teardown } from '../../../linux/teardown.ts';
import { OK, type Outcome } from '../../agent.ts';
import { type Action, BaseAgent } from '../../base-agent.ts';
import { notRunning } from '../../outcome.ts';
import { emulatedAddressSchema } from './manifest.ts';

type AddressAction = Action<typeof emulatedAddressSchema>;

export class EmulatedAddressAgent extends BaseAgent<typeof emulatedAddressSchema> {
  protected readonly schema = emulatedAddressSchema;

  protected async onPreflight(action: AddressAction): Promise<Outcome> {
    await request('who-has', action, action.monitorTimeoutMs);
    return OK;
  }

  protected async onStart(action: AddressAction): Promise<Outcome> {
    await request('announce', action, action.startTimeoutMs);
    return OK;
  }

  protected async onStop(action: AddressAction): Promise<Outcome> {
    await request('withdraw', action, action.stopTimeoutMs);
    return OK;
  }

  protected override onSuspend(action: AddressAction): Promise<Outcome> {
    return this.onStop(action);
  }

  protected override onResume(action: AddressAction): Promise<Outcome> {
    return this.onStart(action);
  }

  protected async onMonitor(action: AddressAction): Promise<Outcome> {
    const holder = await request('who-has', action, action.monitorTimeoutMs);
    return holder === action.node ? OK : notRunning(`announced by ${holder ?? 'no node'}`);
  }

  protected onTeardown({ node, parameters }: AddressAction): readonly Teardown[] {
    const { segment, address } = parameters;
    return [{ kind: 'withdraw-port', segment, address, node }];
  }
}

/** Returns the node that has the address after the request. */
async function request(
  kind: SegmentRequest['kind'],
  { node, signal, parameters }: AddressAction,
  timeoutMs: Millis,
): Promise<string | null> {
  const { segment, address, target } = parameters;
  const reply = await askSegment(segment, { kind, address, node, target }, { timeoutMs, signal });
  if (reply.ok) return reply.node;
  throw new HoldfastError('SEGMENT_UNREACHABLE', { segment, reason: reply.reason });
}
