/** Asks the agents of a group whether this node could take it over. `owner/fitness.ts` says when. */
import { groupOf } from '../../cluster/queries.ts';
import { WITHDRAWN } from '../../lib/clock.ts';
import type { GroupId } from '../../lib/ids.ts';
import { RESOURCE_CLASSES } from '../../resources/agent.ts';
import type { GroupContext } from '../effects.ts';
import { contextOf } from '../owner/owned-group.ts';
import type { Ports } from '../world.ts';
import { callAgent, failed } from './call-agent.ts';
import type { Executor } from './executor.ts';

/** A check may take this many intervals. Then the node counts as unfit. */
const PATIENCE = 5;
const SLOW_DISK = failed('DISK_SLOW', 'the disk has not answered its check');

export class FitnessProbe {
  readonly #ports: Ports;
  readonly #executor: Executor;
  readonly #stop = new AbortController();

  constructor(ports: Ports, executor: Executor) {
    this.#ports = ports;
    this.#executor = executor;
  }

  /** Always ends with a `fitness-checked` event. */
  async check(group: GroupId): Promise<void> {
    const code = this.#executor.busy(group) ? 'RESOURCE_HELD' : await this.#hindrance(group);
    const initiators = this.#context(group)
      ?.resources.map((one) => this.#ports.agents.get(one.type)?.initiators?.(one) ?? [])
      .find((names) => names.length > 0);
    this.#ports.post({ kind: 'fitness-checked', group, code, ...(initiators && { initiators }) });
  }

  expect(group: GroupId): void {
    for (const resource of this.#context(group)?.resources ?? []) {
      this.#ports.agents.get(resource.type)?.expect?.(resource);
    }
  }

  stop(): void {
    this.#stop.abort(WITHDRAWN);
  }

  async #hindrance(group: GroupId): Promise<string | null> {
    const context = this.#context(group);
    if (context === null) return 'UNKNOWN_GROUP';
    const calls = context.resources.map((resource) =>
      callAgent(this.#ports, {
        type: resource.type,
        timeoutMs: this.#ports.node.config.times.fitnessIntervalMs * PATIENCE,
        outer: this.#stop.signal,
        work: (agent, signal) => agent.fitness(resource, { ...context, signal }),
        ...(RESOURCE_CLASSES[resource.type] === 'disk' && { late: SLOW_DISK }),
      }),
    );
    const bad = (await Promise.all(calls)).find(({ status }) => status !== 0);
    if (bad === undefined) return null;
    this.#killLeftovers(group);
    return bad.code ?? 'NODE_NOT_ELIGIBLE';
  }

  /** A run gives up after three kills. What it has left behind would keep this node unfit for ever. */
  #killLeftovers(group: GroupId): void {
    const context = this.#context(group);
    if (context === null || this.#stop.signal.aborted) return;
    if (this.#ports.node.groups.owned(group) !== undefined) return;
    // Other kills may run an operator's command, which could undo the work of the new owner.
    const resources = context.resources.filter(
      ({ type }) => RESOURCE_CLASSES[type] === 'mount' || type === 'nfs-server',
    );
    this.#executor.killLeftovers({ ...context, resources });
  }

  #context(name: GroupId): GroupContext | null {
    const group = groupOf(this.#ports.node.replica.state, name);
    return group === null ? null : contextOf(this.#ports.node, group);
  }
}
