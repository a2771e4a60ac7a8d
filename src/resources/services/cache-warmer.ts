/** Lets a service warm its cache from the end of a start until the next stop. No action waits for that. */
import { WITHDRAWN } from '../../lib/clock.ts';
import { keyOf } from '../base-agent.ts';
import type { ServiceAction } from './action.ts';
import type { Service } from './port.ts';

export class CacheWarmer {
  readonly #service: Service;
  /** By resource. */
  readonly #stops = new Map<string, AbortController>();

  constructor(service: Service) {
    this.#service = service;
  }

  /** @param prefix the arguments that switch to the service's user */
  begin(action: ServiceAction, prefix: readonly string[]): void {
    this.end(action);
    // The stop that follows an aborted start may have begun already.
    if (action.signal.aborted) return;
    const stop = new AbortController();
    this.#stops.set(keyOf(action), stop);
    void this.#service.warmCache?.(action.parameters.directory, { prefix, signal: stop.signal });
  }

  end(action: ServiceAction): void {
    this.#stops.get(keyOf(action))?.abort(WITHDRAWN);
    this.#stops.delete(keyOf(action));
  }
}
