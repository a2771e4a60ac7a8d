/**
 * Refuses a new definition before it stops a running group, if the group is known not to start again. The owner would
 * find that out too, but only at the next start, and the group would stay down until somebody corrects the cause.
 */

import { dependentsOf } from '../../cluster/apply/edits.ts';
import { bareTimeoutOfRestart } from '../../cluster/bare-timeouts.ts';
import { KINDS } from '../../cluster/claims/kinds.ts';
import { claimsIn } from '../../cluster/claims/rule.ts';
import { optionalIn } from '../../cluster/critical.ts';
import { servicesOf } from '../../cluster/data-past.ts';
import type { GroupDefinition, ResourceDefinition } from '../../cluster/definition.ts';
import { namesOf } from '../../cluster/dependencies.ts';
import { touchedBy } from '../../cluster/edit.ts';
import { newProgramsOf } from '../../cluster/new-programs.ts';
import { policyOf } from '../../cluster/policy.ts';
import { groupOf } from '../../cluster/queries.ts';
import type { ClusterState, GroupState } from '../../cluster/state.ts';
import { containersOf } from '../../cluster/stranded-data.ts';
import { runDefinition } from '../../cluster/up-to.ts';
import type { Change } from '../../cluster/wanted/wanted.ts';
import { contextOf } from '../../daemon/owner/group-context.ts';
import { callAgent } from '../../daemon/owner/io/call-agent.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import { isEqual } from '../../lib/equal.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { GroupId, Millis } from '../../lib/ids.ts';
import { type Fault, faultOfContainers, whyRestartIsUnsafe } from '../../planner/unsafe-restart.ts';
import { OK } from '../../resources/agent.ts';
import { isStorage } from '../../resources/verdict.ts';
import { whyNoNextStart } from './next-start.ts';

const PROBE_LIMIT_MS: Millis = 3_000;

type Resources = readonly ResourceDefinition[];
/** A running group, and the definition for which it would stop. */
type Restart = Pick<Change, 'edit'> & {
  readonly group: GroupState;
  readonly definition: GroupDefinition;
};

/** @throws HoldfastError RESTART_UNSAFE, IMAGE_PULLING, SERVICE_RUNNING, ADDRESS_TAKEN */
export async function refuseUnsafeChanges(
  runtime: Runtime,
  changes: readonly Change[],
): Promise<void> {
  const restarts = changes.flatMap(({ name, interrupts, definitions, edit }): Restart[] => {
    const group = groupOf(runtime.driver.replica.state, name);
    if (!group || !definitions || !(interrupts || edit)) return [];
    return [{ group, definition: definitions.after, ...(edit && { edit }) }];
  });
  if (restarts.length === 0) return;
  const { state } = runtime.driver.replica;
  const created = changes.flatMap(({ subject, what, name }) =>
    subject === 'group' && what === 'create' ? name : [],
  );
  for (const restart of restarts) {
    await refuseUnsafeRestart(runtime, restart, created);
    refuseOtherDirectory(state, restart);
  }
  await refuseTakenAddresses(runtime, restarts);
}

/**
 * A new definition may be the remedy for a failed edit. With another disk, mount point or directory of a service, it
 * may also be the remedy for a fault of the data. `created` names the groups that the same command defines.
 */
async function refuseUnsafeRestart(
  runtime: Runtime,
  { group, definition, edit }: Restart,
  created: readonly GroupId[],
): Promise<void> {
  const meetsData =
    (edit === undefined || includesService(group, edit.restarts)) &&
    isEqual(storageOf(group.definition), storageOf(definition));
  const except: Fault[] = ['edit'];
  if (!meetsData) except.push('data');
  if (edit?.stops.length === 0 && edit.restarts.length === 0) except.push('timeouts');
  if (edit !== undefined) except.push('order', 'containers');
  const after = policyOf(definition).after.filter((name) => !created.includes(name));
  const known = whyRestartIsUnsafe(runtime.driver.replica.state, group, { except, after });
  const detail =
    known ??
    faultOfContainers(group, edit && touchedBy(edit)) ??
    (await whyNodesRefuse(runtime, { group, definition, ...(edit && { edit }) }, meetsData));
  if (detail === null) return;
  const code = detail.includes('IMAGE_PULLING') ? 'IMAGE_PULLING' : 'RESTART_UNSAFE';
  throw new HoldfastError(code, { detail });
}

/** An edit that restarts nothing and replaces no program is rolled back if it fails. It can only strand a container. */
async function whyNodesRefuse(
  runtime: Runtime,
  { group, definition, edit }: Restart,
  meetsData: boolean,
) {
  const isHarmless =
    edit?.restarts.length === 0 && newProgramsOf(group.definition, definition).length === 0;
  const containers = namesOf(containersOf(group.definition)).filter(
    (name) => edit === undefined || touchedBy(edit).includes(name),
  );
  if (group.phase !== 'serving') return null;
  if (isHarmless) return await whyNoNextStart(runtime, group, { services: containers });
  const wanted =
    edit === undefined
      ? ({ definition, resources: namesOf(definition.resources), on: 'any' } as const)
      : ({ definition, resources: [...edit.starts, ...edit.restarts], on: 'owner' } as const);
  const services = [...(meetsData ? namesOf(servicesOf(group.definition)) : []), ...containers];
  return await whyNoNextStart(runtime, group, { services, wanted });
}

/**
 * A healthy service has its newest data in the directory that it runs on. Another directory on the same storage is a
 * typing error, or holds a copy that lacks the latest writes. A service that is known to be in trouble may get one.
 */
function refuseOtherDirectory(state: ClusterState, { group, definition }: Restart): void {
  const except: Fault[] = ['order', 'containers'];
  const isHealthy =
    group.phase === 'serving' && whyRestartIsUnsafe(state, group, { except }) === null;
  const [before, after] = [group.definition, definition].map(({ resources }) =>
    placesOf(resources.filter(isStorage)),
  );
  if (!isHealthy || !isEqual(before, after)) return;
  const running = servicesOf(runDefinition(group));
  // The log does not know whether an optional service runs.
  const optional = optionalIn(group.definition.resources);
  for (const service of running.filter(({ name }) => !optional.includes(name))) {
    const successor = successorOf(service, running, servicesOf(definition));
    const [old, wanted] = [service, successor].map((resource) => resource?.parameters['directory']);
    if (successor === undefined || old === wanted) continue;
    const detail = `${service.name} of ${definition.group} runs on ${old}, but the new definition names ${wanted}`;
    throw new HoldfastError('SERVICE_RUNNING', { detail });
  }
}

/** The service that inherits this one's data: it has the same type, and the same name or a new one. */
function successorOf(service: ResourceDefinition, before: Resources, after: Resources) {
  const ofType = after.filter(({ type }) => type === service.type);
  const added = ofType.filter(({ name }) => !before.some((old) => old.name === name));
  const sameName = ofType.find(({ name }) => name === service.name);
  return sameName ?? (added.length === 1 ? added[0] : undefined);
}

/** @throws HoldfastError RESTART_UNSAFE, DURATION_WITHOUT_UNIT */
export function refuseResourceRestart(state: ClusterState, name: GroupId, resource: string): void {
  const group = groupOf(state, name);
  if (group === null) return;
  refuseBareTimeouts(state, [name]);
  const stopping = dependentsOf(group, resource);
  const ofServices = includesService(group, stopping)
    ? whyRestartIsUnsafe(state, group, { except: ['edit', 'order', 'containers'] })
    : null;
  const detail = ofServices ?? faultOfContainers(group, stopping);
  if (detail !== null) throw new HoldfastError('RESTART_UNSAFE', { detail });
}

/** The remedy stops nothing, so even an order to stop waits for it. @throws HoldfastError DURATION_WITHOUT_UNIT */
export function refuseBareTimeouts(state: ClusterState, names: readonly GroupId[]): void {
  for (const group of names.map((name) => groupOf(state, name))) {
    const detail = group?.phase === 'serving' ? bareTimeoutOfRestart(state, group) : null;
    if (detail !== null) throw new HoldfastError('DURATION_WITHOUT_UNIT', { detail });
  }
}

function includesService({ definition }: GroupState, names: readonly string[]): boolean {
  return servicesOf(definition).some(({ name }) => names.includes(name));
}

function storageOf(definition: GroupDefinition): readonly unknown[] {
  return placesOf([...definition.resources.filter(isStorage), ...servicesOf(definition)]);
}

function placesOf(resources: Resources): readonly unknown[] {
  return resources.map(({ parameters }) => [
    parameters['identity'],
    parameters['volume'],
    parameters['directory'],
  ]);
}

/** A probe that cannot run refuses nothing, because this node need not be on the clients' network. */
async function refuseTakenAddresses({ driver, world }: Runtime, restarts: readonly Restart[]) {
  const claims = claimsIn(driver.replica.state).flat();
  const ours = new Set<string | null>(claims.map(({ value }) => value));
  const probes = restarts.flatMap(({ group, definition }) => {
    const context = contextOf(driver, { ...group, definition });
    const added = context.resources.filter(
      ({ type, parameters }) =>
        type === 'floating-ip' &&
        !ours.has(KINDS['IP address'].spell(String(parameters['address']))),
    );
    return added.map((resource) =>
      callAgent(world, {
        type: resource.type,
        timeoutMs: PROBE_LIMIT_MS,
        outer: new AbortController().signal,
        work: async (agent, signal) =>
          (await agent.checkUnused?.(resource, { ...context, signal })) ?? OK,
      }),
    );
  });
  const taken = (await Promise.all(probes)).find(({ code }) => code === 'ADDRESS_TAKEN');
  if (taken !== undefined) throw new HoldfastError('ADDRESS_TAKEN', { detail: taken.detail });
}
