/** The simulated `postgresql`. If it is replicated, its start takes the leg over, as `services/launcher.ts` does. */
import type { ResourceDefinition } from '../../../../src/cluster/definition.ts';
import { assertDefined } from '../../../../src/lib/assert.ts';
import type { Millis } from '../../../../src/lib/ids.ts';
import type { ReplicaPort } from '../../../../src/replica/port.ts';
import type { ActionContext, Outcome, ReplicaHost } from '../../../../src/resources/agent.ts';
import { outcomeOf } from '../../../../src/resources/outcome.ts';
import type { AgentOptions } from '../agents.ts';
import type { Cluster } from '../cluster.ts';
import { ServiceAgent } from '../service-agent.ts';
import { SimulatedReplicaPort } from './port.ts';
import { Primary } from './primary.ts';

/** A promotion takes no longer than any other start. */
export const RECOVERY_MS: Millis = 300;

export class DatabaseAgent extends ServiceAgent {
  readonly #cluster: Cluster;
  /** By group. */
  readonly #hosts = new Map<string, ReplicaHost>();

  constructor(options: AgentOptions, cluster: Cluster) {
    super(options, cluster);
    this.#cluster = cluster;
  }

  openReplica(host: ReplicaHost): ReplicaPort {
    const { kernel, clock } = this.options;
    const database = assertDefined(this.#cluster.databaseUnder(host.name.group), 'a database');
    this.#hosts.set(host.name.group, host);
    return new SimulatedReplicaPort(database, { name: host.place.node, kernel }, clock);
  }

  override start(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    const { group, signal } = context;
    const servers = this.#cluster.databaseUnder(group)?.inKernel(this.options.kernel);
    if (servers === undefined || servers.primary?.process) return super.start(definition, context);
    return outcomeOf(async () => {
      await assertDefined(this.#hosts.get(group), 'an open leg').take(signal);
      if (!servers.standby?.isAlive) await this.options.clock.after(RECOVERY_MS, signal);
      return await super.start(definition, context);
    });
  }

  override async monitor(definition: ResourceDefinition, context: ActionContext): Promise<Outcome> {
    return this.#judgeExit(context, await super.monitor(definition, context));
  }

  override watch(
    definition: ResourceDefinition,
    context: ActionContext,
    changed: (outcome: Outcome) => void,
  ): void {
    super.watch(definition, context, (outcome) => changed(this.#judgeExit(context, outcome)));
  }

  protected override launching({ group, node, epoch }: ActionContext): void {
    const { kernel } = this.options;
    const database = this.#cluster.databaseUnder(group);
    const servers = database?.inKernel(kernel);
    if (database === undefined || servers === undefined || servers.primary?.process) return;
    servers.standby?.end();
    database.directory(node).holds = 'primary';
    servers.primary = new Primary(database, { name: node, kernel }, epoch);
    database.checker.opened(node, epoch);
    this.#cluster.checkers.records.mounted(group, node, servers.primary.records);
  }

  #judgeExit({ group }: ActionContext, outcome: Outcome): Outcome {
    const hasCrashed = outcome.status === 7 && outcome.code !== 'APPLICATION_STOPPED';
    const failsOver = hasCrashed && this.#hosts.get(group)?.mayFailOver() === true;
    return failsOver ? { ...outcome, code: 'PRIMARY_CRASHED' } : outcome;
  }
}
