/**
 * Asks the agents of a group whether this node could take it over. `owner/preflight.ts` says when.
 * It also ends what would keep this node ineligible forever: the leftovers of a run, stray units, and the users
 * of a detached mount.
 */

import { criticalIn } from '../../../cluster/critical.ts';
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import { namesOf } from '../../../cluster/dependencies.ts';
import { faultOfDiskUse } from '../../../cluster/disk-names.ts';
import { newAddressesOf } from '../../../cluster/new-addresses.ts';
import { openEditOf } from '../../../cluster/open-edit.ts';
import { groupOf, inMaintenance, memberOf, modeOf } from '../../../cluster/queries.ts';
import { nextOwnersDefinition } from '../../../cluster/rollback.ts';
import { definitionUpTo } from '../../../cluster/up-to.ts';
import { volumeDirectoriesOf } from '../../../cluster/volume-queries.ts';
import { WITHDRAWN } from '../../../lib/clock.ts';
import type { GroupId } from '../../../lib/ids.ts';
import { STOPS_PLANNED_MOVES } from '../../../lib/standby-warnings.ts';
import { type DataRecords, OK, type Outcome, type Progress } from '../../../resources/agent.ts';
import { classOf } from '../../../resources/manifests.ts';
import { resourcesBeside, type Survey } from '../../../resources/prerequisites/survey.ts';
import type { GroupContext } from '../../effects.ts';
import type { Ports } from '../../world.ts';
import { contextOf } from '../group-context.ts';
import { causeOf } from '../verdict-cause.ts';
import { callAgent, failed } from './call-agent.ts';
import type { Executor } from './executor.ts';
import type { FileComparison } from './file-comparison.ts';
import type { Leftovers } from './leftovers.ts';

/** A check may take this many intervals. Then the node counts as ineligible. */
const TIMEOUT = 5;
const HELD = failed('RESOURCE_HELD', 'an action still runs');
const SLOW_DISK = failed('DISK_SLOW', 'the disk has not answered its check');
/** What a disk or a mirror answers while a file system on it is alive. */
const NOT_IDLE = ['DISK_MOUNTED', 'DISK_HAS_HOLDERS', 'DISK_IN_USE'];

export type ProbePorts = Ports & { readonly files?: Pick<FileComparison, 'look' | 'verdictOn'> };

export class PreflightProbe {
  readonly #ports: ProbePorts;
  readonly #executor: Executor;
  readonly #leftovers: Leftovers;
  readonly #stop = new AbortController();
  /** `group/resource` of each stray that is stopping. */
  readonly #strays = new Set<string>();

  constructor(ports: ProbePorts, executor: Executor, leftovers: Leftovers) {
    this.#ports = ports;
    this.#executor = executor;
    this.#leftovers = leftovers;
  }

  /** Always ends with a `preflight-checked` event. */
  async check(group: GroupId): Promise<void> {
    const context = this.#context(group);
    this.#ports.files?.look(group);
    const surveying = context === null ? undefined : this.#survey(context);
    const needed = this.#needed(context);
    const others = context?.resources.filter((resource) => !needed.includes(resource)) ?? [];
    const warnings = context === null ? [] : this.#glanceAt(others, context);
    const isBusy = needed.some(({ name }) => this.#executor.busy(group, name));
    const outcomes = isBusy ? [HELD] : await this.#askAgents(group, needed);
    const { lacks, accounts }: Survey = surveying === undefined ? { lacks: [] } : await surveying;
    const bar =
      outcomes.find(({ status }) => status !== 0) ??
      lacks.find(
        ({ isCertain, resource }) => isCertain && !others.some(({ name }) => name === resource),
      );
    const code = bar === undefined ? null : (bar.code ?? 'NODE_NOT_ELIGIBLE');
    // The planner keeps planned moves away from a node with one of these warnings, so no guess may hide it.
    const ofFiles = this.#ports.files?.verdictOn(group) ?? OK;
    const need = [...outcomes, ofFiles].find(({ code }) => STOPS_PLANNED_MOVES.includes(code));
    const ofMountPoints = this.#ports.mountPoints?.judge(context?.resources ?? []) ?? OK;
    const doubt =
      need ??
      lacks[0] ??
      [...outcomes, ...warnings, ofMountPoints, ofFiles].find((outcome) => outcome.code !== null);
    const warning = code === null ? doubt?.code : undefined;
    const detail = causeOf(bar ?? doubt ?? OK);
    const initiators = this.#context(group)
      ?.resources.map(
        (resource) => this.#ports.agents.get(resource.type)?.initiators?.(resource) ?? [],
      )
      .find((names) => names.length > 0);
    this.#ports.post({
      kind: 'preflight-checked',
      group,
      code,
      ...(initiators && { initiators }),
      ...(warning && { warning }),
      ...(detail && { detail }),
      ...(accounts !== undefined && { accounts }),
    });
  }

  stop(): void {
    this.#stop.abort(WITHDRAWN);
  }

  /** The resources without which a new owner would not serve. */
  #needed(context: GroupContext | null): readonly ResourceDefinition[] {
    const group = context && groupOf(this.#ports.node.replica.state, context.group);
    const dispensable = group === null ? [] : openEditOf(group).dispensable;
    // A container that is refused must leave a node on which `maintenance --up-to` can bring its data to the disk.
    const wanted = group?.upTo && namesOf(definitionUpTo(group.definition, group.upTo).resources);
    return criticalIn(context?.resources ?? []).filter(
      ({ name, type }) =>
        !dispensable.includes(name) && (type !== 'container' || !wanted || wanted.includes(name)),
    );
  }

  async #askAgents(
    group: GroupId,
    resources: readonly ResourceDefinition[],
  ): Promise<readonly Outcome[]> {
    const context = this.#context(group);
    if (context === null) return [failed('UNKNOWN_GROUP', group)];
    const dataRecords = this.#dataRecords(context);
    const calls = resources.map((resource) =>
      callAgent(this.#ports, {
        type: resource.type,
        timeoutMs: this.#ports.node.config.timeouts.preflightIntervalMs * TIMEOUT,
        outer: this.#stop.signal,
        work: (agent, signal) =>
          agent.preflight(resource, {
            ...context,
            dataRecords,
            faultOfDiskUse: (use, disk) =>
              faultOfDiskUse(this.#ports.node.replica.state, use, disk),
            signal,
          }),
        ...(classOf(resource) === 'disk' && { late: SLOW_DISK }),
      }),
    );
    const outcomes = await Promise.all(calls);
    const isDiskHeld = outcomes.some(({ code }) => NOT_IDLE.includes(code ?? ''));
    for (const [at, resource] of resources.entries()) {
      const { code, detail = '' } = outcomes[at] ?? {};
      if (code === 'UNIT_STRAY') void this.#stopUnit(resource, context, detail);
      if (isDiskHeld && resource.type === 'filesystem') void this.#endRemnant(resource, context);
    }
    if (outcomes.some(({ status }) => status !== 0)) this.#killLeftovers(group);
    return outcomes;
  }

  /** The check waits for none of these resources. What they have lacked so far is only a warning. */
  #glanceAt(resources: readonly ResourceDefinition[], context: GroupContext): readonly Outcome[] {
    const { group } = context;
    for (const resource of resources.filter(({ name }) => !this.#executor.busy(group, name))) {
      void this.#leftovers.check(resource, context).then(async (outcome) => {
        if (outcome?.code === 'UNIT_STRAY') await this.#stopUnit(resource, context, outcome.detail);
      });
    }
    return resources.flatMap(({ name }) => this.#leftovers.warningOf(group, name) ?? []);
  }

  /** A service that `maintenance --up-to` leaves out need not fit its data, or no node might be left for the repair. */
  #dataRecords(context: GroupContext): DataRecords {
    const records = this.#ports.dataRecords(context);
    const group = groupOf(this.#ports.node.replica.state, context.group);
    if (group?.upTo === undefined) return records;
    const wanted = definitionUpTo(group.definition, group.upTo).resources.map(({ name }) => name);
    return {
      ...records,
      expected: (name) => (wanted.includes(name) ? records.expected(name) : { kind: 'any' }),
    };
  }

  #survey(context: GroupContext): Promise<Survey> | undefined {
    const { prerequisites, node } = this.#ports;
    const find = (name: GroupId) => groupOf(node.replica.state, name)?.definition;
    const beside = resourcesBeside(context.group, context.node, find);
    const resources = [...context.resources, ...beside];
    const volumes = volumeDirectoriesOf(node.replica.state, { resources });
    return prerequisites?.ofStandby({ ...context, ...volumes, beside });
  }

  async #stopUnit(resource: ResourceDefinition, context: GroupContext, why: string): Promise<void> {
    const { group } = context;
    if (!this.#mayStopStray(resource, context)) return;
    this.#warn(group, `${why}, but this node does not own ${group}. Holdfast stops the unit.`);
    const { status, detail } = await this.#stopStray(resource, context);
    if (status !== 0) this.#warn(group, `${group}/${resource.name} has not stopped: ${detail}`);
  }

  /** A failure needs no message, because the disk's check goes on reporting its holders. */
  async #endRemnant(resource: ResourceDefinition, context: GroupContext): Promise<void> {
    const { group } = context;
    if (!this.#mayStopStray(resource, context)) return;
    const { status, detail } = await this.#stopStray(resource, context);
    if (status === 0 && detail !== '')
      this.#warn(group, `${group}/${resource.name} was still in use after its unmount: ${detail}`);
  }

  #warn(group: GroupId, sentence: string): void {
    this.#ports.logger.warn('stray', { group, sentence });
  }

  #mayStopStray({ name }: ResourceDefinition, { group }: GroupContext): boolean {
    return !this.#strays.has(`${group}/${name}`) && this.#isStandbyFor(group, name);
  }

  async #stopStray(resource: ResourceDefinition, context: GroupContext): Promise<Outcome> {
    const key = `${context.group}/${resource.name}`;
    this.#strays.add(key);
    const outcome = await callAgent(this.#ports, {
      type: resource.type,
      timeoutMs: resource.stopTimeoutMs,
      outer: this.#stop.signal,
      work: async (agent, signal, renew) => {
        const progress = ({ withinMs }: Progress) => renew(withinMs);
        return (await agent.stopStray?.(resource, { ...context, signal, progress })) ?? OK;
      },
    });
    this.#strays.delete(key);
    return outcome;
  }

  /** A node that does not follow a leader may not know that a maintenance has begun. */
  #isStandbyFor(name: GroupId, resource: string): boolean {
    const { config, groups, raft, replica } = this.#ports.node;
    const { state } = replica;
    const group = groupOf(state, name);
    if (group === null || group.owner === config.node || groups.owned(name) !== undefined)
      return false;
    if (raft.leader === null || replica.appliedIndex < raft.status().commitIndex) return false;
    const isLeftAlone =
      inMaintenance(state, group) ||
      group.unmanaged.includes(resource) ||
      memberOf(state, config.node)?.mode === 'maintenance';
    return !isLeftAlone && modeOf(state, group) === 'online' && !this.#stop.signal.aborted;
  }

  /** A run gives up after three kills. What it has left behind would keep this node ineligible forever. */
  #killLeftovers(group: GroupId): void {
    const context = this.#context(group);
    if (context === null || this.#stop.signal.aborted) return;
    if (this.#ports.node.groups.owned(group) !== undefined) return;
    // Other kills may run an operator's command, which could undo the work of the new owner.
    const resources = context.resources.filter(
      ({ type }) => classOf({ type }) === 'mount' || type === 'nfs-server',
    );
    this.#executor.killLeftovers({ ...context, resources });
  }

  #context(name: GroupId): GroupContext | null {
    const group = groupOf(this.#ports.node.replica.state, name);
    if (group === null) return null;
    const next = { ...group, definition: nextOwnersDefinition(group) };
    return { ...contextOf(this.#ports.node, next), newAddresses: newAddressesOf(next) };
  }
}
