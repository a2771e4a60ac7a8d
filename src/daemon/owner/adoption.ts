/**
 * An inherited group runs through an ordinary start, in which each resource is adopted instead of started. Until that
 * is complete, the agents cannot freeze or stop all that runs. So any trouble fails the adoption, and the guardian
 * tears the group down. A graceful stop waits.
 *
 * An application that has only ended is no such trouble, because its agent knows its cgroup. It is restarted
 * in place once the adoption is complete.
 *
 * A lapse is no such trouble if the guardian can freeze the group. The adoption then waits for a grant. After that,
 * it starts the addresses again, and resumes each application that it has adopted.
 */

import type { Millis } from '../../lib/ids.ts';
import { classOf } from '../../resources/manifests.ts';
import type { RunEvent, RunResource } from '../../resources/run/run-types.ts';

const SHORTEST_TIMEOUT_MS: Millis = 30_000;

/** What the guardian does to the inherited group at a lapse. `frozen`: it has done so at least once. */
export type InheritedFreeze = 'impossible' | 'possible' | 'frozen';

const EXITS: readonly (string | null)[] = ['APPLICATION_EXITED', 'APPLICATION_STOPPED'];

/** The run may get this event only after the adoption. */
export function isPostponed(event: RunEvent): boolean {
  return event.kind === 'broken' && EXITS.includes(event.code);
}

/**
 * A new daemon has cold caches, and shares the CPU with the groups that it adopts. Its slowness says nothing against a
 * resource that runs, so a short `start-timeout` must not end the adoption.
 */
export function adoptionTimeoutMs(startTimeoutMs: Millis): Millis {
  return Math.max(startTimeoutMs, SHORTEST_TIMEOUT_MS);
}

/** Returns the event that the run may get, or why the adoption has failed. */
export function judgeAdoption(
  event: RunEvent,
  resources: readonly RunResource[],
  freeze: InheritedFreeze,
): RunEvent | { readonly kind: 'failed'; readonly why: string } {
  // The run stops such a resource, and starts it again.
  const isSpared = (resource: string) =>
    resources.some(({ name, isDispensable }) => name === resource && isDispensable);
  switch (event.kind) {
    case 'stop':
      return { kind: 'deadline' };
    case 'action-done': {
      const { resource, end } = event;
      const isCutShort = resources.some(
        ({ name, state }) => name === resource && state === 'killing',
      );
      if (!end.ok && (isSpared(resource) || (isCutShort && event.verb === 'start'))) return event;
      const ok =
        end.ok ||
        end.code === 'APPLICATION_EXITED' ||
        resources.some((runResource) => runResource.name === resource && mayBeDown(runResource));
      const isFrozen =
        freeze === 'frozen' &&
        resources.some((known) => known.name === resource && isApplication(known));
      if (ok) return { ...event, end: { ...end, ok, ...(isFrozen && { isFrozen }) } };
      return { kind: 'failed', why: `${resource}: ${end.code ?? 'NOT_RUNNING'} ${end.detail}` };
    }
    case 'broken':
      if (isSpared(event.resource)) return event;
      // After an outage, the clients' link may return later than the interconnects.
      if (freeze === 'frozen' && event.code === 'LINK_DOWN') return event;
      return { kind: 'failed', why: `${event.resource}: ${event.code} ${event.detail}` };
    case 'lease': {
      const goesOn = event.state === 'serve' || (event.state !== 'lost' && freeze === 'frozen');
      return goesOn ? event : { kind: 'failed', why: 'the lease ran out' };
    }
    case 'superseded':
      return { kind: 'failed', why: 'its epoch is over' };
    default:
      return event;
  }
}

/** An operator may have stopped an application that is in maintenance. */
function mayBeDown(resource: RunResource): boolean {
  return resource.unmanaged && isApplication(resource);
}

function isApplication({ type }: RunResource): boolean {
  return classOf({ type }) === 'application';
}
