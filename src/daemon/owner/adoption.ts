/**
 * An inherited group runs through an ordinary start, in which each resource is adopted instead of started. Until that
 * is complete, the agents cannot freeze or stop all that runs. So any trouble fails the adoption, and the guardian
 * tears the group down. An orderly stop waits.
 */

import { classOf } from '../../resources/manifests.ts';
import type { RunEvent, RunResource } from '../../resources/run/run-types.ts';

/** Returns the event that the run may get, or why the adoption has failed. */
export function judgeAdoption(
  event: RunEvent,
  resources: readonly RunResource[],
): RunEvent | { readonly kind: 'failed'; readonly why: string } {
  switch (event.kind) {
    case 'stop':
      return { kind: 'deadline' };
    case 'action-done': {
      const { resource, end } = event;
      const ok = end.ok || resources.some((one) => one.name === resource && mayBeDown(one));
      if (ok) return { ...event, end: { ...end, ok } };
      return { kind: 'failed', why: `${resource}: ${end.code ?? 'NOT_RUNNING'} ${end.detail}` };
    }
    case 'broken':
      return { kind: 'failed', why: `${event.resource}: ${event.code} ${event.detail}` };
    case 'lease':
      return event.state === 'serve' ? event : { kind: 'failed', why: 'the lease ran out' };
    case 'superseded':
      return { kind: 'failed', why: 'its epoch is over' };
    default:
      return event;
  }
}

/** An operator may have stopped an application that is in maintenance. */
function mayBeDown({ unmanaged, type }: RunResource): boolean {
  return unmanaged && classOf({ type }) === 'application';
}
