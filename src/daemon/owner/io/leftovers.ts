/**
 * Knows which optional resources still run on this node although they should not. No decision depends on it, so it
 * works beside the standby's check, and an agent that hangs here delays nothing.
 *
 * It asks the agent's `preflight`: on a standby with each check, and after a kill that has failed. It asks again until
 * nothing is left. Each heartbeat carries the result, so every node raises the alert.
 */
import { criticalIn } from '../../../cluster/critical.ts';
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import { groupOf } from '../../../cluster/queries.ts';
import type { Leftover } from '../../../detector/heartbeat.ts';
import { WITHDRAWN } from '../../../lib/clock.ts';
import type { GroupId, Millis } from '../../../lib/ids.ts';
import type { Outcome } from '../../../resources/agent.ts';
import type { GroupContext } from '../../effects.ts';
import type { Ports } from '../../world.ts';
import { callAgent } from './call-agent.ts';

type LeftoversPorts = Pick<Ports, 'clock' | 'agents' | 'node' | 'dataRecords'>;

type Suspect = {
  readonly definition: ResourceDefinition;
  readonly context: GroupContext;
  readonly stop: AbortController;
  /** The agent's last answer. Null: it has given none yet. */
  outcome: Outcome | null;
  isAsking: boolean;
};

const ASK_EVERY_MS: Millis = 5_000;
const STILL_RUNS: readonly (string | null | undefined)[] = ['RESOURCE_HELD', 'UNIT_STRAY'];

export class Leftovers {
  readonly #ports: LeftoversPorts;
  /** By `group/resource`. */
  readonly #suspects = new Map<string, Suspect>();

  constructor(ports: LeftoversPorts) {
    this.#ports = ports;
  }

  /** Resolves with the agent's first answer, or with null if it is being asked already. */
  check(definition: ResourceDefinition, context: GroupContext): Promise<Outcome | null> {
    const key = keyOf(context.group, definition.name);
    const { outcome = null, isAsking = false } = this.#suspects.get(key) ?? {};
    if (isAsking) return Promise.resolve(null);
    this.forget(context.group, definition.name);
    const suspect = { definition, context, stop: new AbortController(), outcome, isAsking };
    this.#suspects.set(key, suspect);
    return this.#ask(suspect);
  }

  /** A run has taken charge of this resource. */
  forget(group: GroupId, resource: string): void {
    this.#suspects.get(keyOf(group, resource))?.stop.abort(WITHDRAWN);
    this.#suspects.delete(keyOf(group, resource));
  }

  /** Any other complaint of the agent, such as a missing program. Null: it has none. */
  warningOf(group: GroupId, resource: string): Outcome | null {
    const outcome = this.#suspects.get(keyOf(group, resource))?.outcome;
    return outcome?.code == null || STILL_RUNS.includes(outcome.code) ? null : outcome;
  }

  list(): readonly Leftover[] {
    return [...this.#suspects.values()]
      .filter((suspect) => STILL_RUNS.includes(suspect.outcome?.code) && !this.#isCritical(suspect))
      .map(({ context, definition }) => ({ group: context.group, resource: definition.name }));
  }

  stop(): void {
    for (const { stop } of this.#suspects.values()) stop.abort(WITHDRAWN);
  }

  async #ask(suspect: Suspect): Promise<Outcome | null> {
    const { definition, context, stop } = suspect;
    const dataRecords = this.#ports.dataRecords(context);
    suspect.isAsking = true;
    suspect.outcome = await callAgent(this.#ports, {
      type: definition.type,
      timeoutMs: definition.monitorTimeoutMs + ASK_EVERY_MS,
      outer: stop.signal,
      work: (agent, signal) => agent.preflight(definition, { ...context, dataRecords, signal }),
    });
    suspect.isAsking = false;
    if (stop.signal.aborted) return null;
    if (STILL_RUNS.includes(suspect.outcome.code))
      this.#ports.clock.alarm(ASK_EVERY_MS, () => stop.signal.aborted || void this.#ask(suspect));
    return suspect.outcome;
  }

  /** Such a resource blocks its group or makes this node ineligible, and both have an alert of their own. */
  #isCritical({ context, definition }: Suspect): boolean {
    const group = groupOf(this.#ports.node.replica.state, context.group);
    return criticalIn(group?.definition.resources ?? []).some(
      ({ name }) => name === definition.name,
    );
  }
}

function keyOf(group: GroupId, resource: string): string {
  return `${group}/${resource}`;
}
