/**
 * A node's answers before an operator's command stops something: whether the running services would start again, and
 * whether this node has what the next start needs. The last regular check does not do, because the operator has usually
 * edited a file a moment ago, and because no standby has seen a new definition yet.
 *
 * A check that fails or is late refuses nothing, because a restart may be the remedy for that.
 */
import { clipped } from '../../cluster/apply/result.ts';
import { criticalIn } from '../../cluster/critical.ts';
import { withDataOfDefinition } from '../../cluster/data-past.ts';
import type { GroupDefinition, ResourceDefinition } from '../../cluster/definition.ts';
import { groupOf } from '../../cluster/queries.ts';
import type { GroupState } from '../../cluster/state.ts';
import { containersOf } from '../../cluster/stranded-data.ts';
import { isEqual } from '../../lib/equal.ts';
import type { Millis } from '../../lib/ids.ts';
import type { Question, Reply } from '../../mesh/question.ts';
import { whyRestartIsUnsafe } from '../../planner/unsafe-restart.ts';
import { OK, type Outcome, type ResourceAgent } from '../../resources/agent.ts';
import { resourcesBeside } from '../../resources/prerequisites/survey.ts';
import type { OfKind } from '../events.ts';
import { contextOf } from '../owner/group-context.ts';
import { callAgent } from '../owner/io/call-agent.ts';
import { dataRecordsOf } from '../owner/io/data-records.ts';
import type { Runtime } from '../runtime.ts';

/** Both together stay below the time for which the asking node waits. */
const ANSWER_WITHIN_MS: Millis = 4_000;
const COMMIT_WITHIN_MS: Millis = 500;

/** These prove that something is not installed, does not run, or is not attached. */
const LACKS: readonly (string | null)[] = [
  'COMMAND_NOT_FOUND',
  'DEVICE_NOT_FOUND',
  'DISK_NOT_FOUND',
  'IMAGE_DIFFERS',
  'IMAGE_MISSING',
  'IMAGE_PULLING',
  'OCF_AGENT_MISSING',
  'PATH_NOT_TRUSTED',
  'SERVICE_ACCOUNT_UNFIT',
  'SERVICE_COLLATION_DIFFERS',
  'SERVICE_NEED_MISSING',
  'SERVICE_SETUP_FAILED',
  'SERVICE_VERSION_UNFIT',
  'UNIT_ENABLED',
  'UNIT_NOT_FOUND',
  'USER_UNKNOWN',
];

/** The fault is in the definition, so it does not help that another node knows nothing of it yet. */
const OF_DEFINITION: readonly (string | null)[] = [
  'CONTAINER_VOLUME_UNMAPPED',
  'SERVICE_WITHOUT_LOGIN',
];

export async function checkNextStart(
  runtime: Runtime,
  question: OfKind<Question, 'next-start'>,
): Promise<OfKind<Reply, 'next-start'>> {
  const group = groupOf(runtime.driver.replica.state, question.group);
  if (group === null) return { kind: 'next-start', refusal: null };
  const { resources, wanted } = question;
  const [refusal, lack] = await Promise.all([
    refusalOfServices(runtime, group, resources, wanted?.definition),
    wanted === undefined ? null : lackFor(runtime, group, wanted),
  ]);
  if (lack === null) return { kind: 'next-start', refusal };
  if (OF_DEFINITION.includes(lack.code))
    return { kind: 'next-start', refusal: refusal ?? lack.text };
  return { kind: 'next-start', refusal, lack: lack.text };
}

/** A finding also goes into the log, where the planner sees it before it drains this node. */
async function refusalOfServices(
  runtime: Runtime,
  group: GroupState,
  names: readonly string[],
  wanted: GroupDefinition | undefined,
): Promise<string | null> {
  const { driver } = runtime;
  const { group: name } = group.definition;
  const owned = driver.groups.owned(name);
  if (owned?.run.epoch !== group.epoch) return null;
  const { resources } = owned;
  const context = { ...contextOf(driver, group), resources: resources.definitions };
  const log = { state: () => driver.replica.state, submit: runtime.submit.bind(runtime) };
  const dataRecords = dataRecordsOf(log, context);
  const running = resources.states().flatMap((slot) => (slot.state === 'started' ? slot.name : []));
  // A new mount takes its own precautions (`resources/service-mounts.ts`).
  const keepsMount = resources.definitions.some(
    (resource) => resource.type === 'filesystem' && !names.includes(resource.name),
  );
  const checks = resources.definitions
    .filter((resource) => names.includes(resource.name) && running.includes(resource.name))
    .map(async (resource) => {
      const { code, detail } = await ask(runtime, resource, (agent, signal) =>
        agent.checkNextStart?.(resource, { ...context, dataRecords, signal }),
      );
      const subject = `${resource.name} of ${name}`;
      const next =
        wanted?.resources.find((successor) => successor.name === resource.name) ?? resource;
      const isUnremedied =
        (code === 'SERVICE_PORT_DIFFERS' &&
          next.parameters['port'] === resource.parameters['port']) ||
        (code === 'SERVICE_NEEDS_SYNC' &&
          keepsMount &&
          countSynced(wanted) <= countSynced(group.definition));
      if (isUnremedied) return `${subject}: ${code}: ${detail}`;
      return code === 'RESTART_UNSAFE' ? `${subject} would not survive a restart: ${detail}` : [];
    });
  const [refusal] = (await Promise.all(checks)).flat();
  if (refusal === undefined) return null;
  const isCommitted = () => {
    const now = groupOf(log.state(), name);
    return now === null || whyRestartIsUnsafe(log.state(), now) !== null;
  };
  await runtime.until(isCommitted, COMMIT_WITHIN_MS);
  return clipped(refusal);
}

function countSynced(definition: GroupDefinition | undefined): number {
  const options = definition?.resources.map(({ parameters }) => [parameters['options']].flat());
  return options?.filter((list) => list.includes('sync')).length ?? 0;
}

/**
 * What this node certainly lacks for the critical ones among these resources. An optional container counts too if the
 * command changes it, because no rollback would bring it back. Null: nothing is known.
 */
async function lackFor(
  runtime: Runtime,
  group: GroupState,
  { definition, resources: names }: { definition: GroupDefinition; resources: readonly string[] },
): Promise<{ readonly code: string | null; readonly text: string } | null> {
  const { driver, world } = runtime;
  const { state } = driver.replica;
  const next = withDataOfDefinition(state, { ...group, definition });
  const context = contextOf(driver, next);
  const supposed = { ...state, groups: { ...state.groups, [context.group]: next } };
  const dataRecords = dataRecordsOf({ state: () => supposed, submit: async () => null }, context);
  const asked = criticalIn(context.resources).filter(({ name }) => names.includes(name));
  const present = contextOf(driver, group).resources;
  const isChanged = (resource: ResourceDefinition) =>
    !present.some((old) => isEqual(old, resource));
  const changed = asked.filter(isChanged);
  const containers = containersOf(context).filter(
    (resource) => names.includes(resource.name) && isChanged(resource),
  );
  const beside = resourcesBeside(context.group, context.node, (name) =>
    name === context.group ? definition : groupOf(state, name)?.definition,
  );
  const [outcomes, missing = []] = await Promise.all([
    Promise.all(
      [...new Set([...asked, ...containers])].map(async (resource) => ({
        resource: resource.name,
        ...(await ask(runtime, resource, (agent, signal) =>
          agent.checkPresent?.(resource, { ...context, dataRecords, signal }),
        )),
      })),
    ),
    world.prerequisites?.ofCommands({ ...context, beside }, changed.length > 0 ? changed : asked),
  ]);
  const lack =
    outcomes.find(({ code }) => OF_DEFINITION.includes(code)) ??
    [...outcomes, ...missing].find(({ code }) => LACKS.includes(code));
  if (lack === undefined) return null;
  return { code: lack.code, text: clipped(`${lack.resource}: ${lack.code}: ${lack.detail}`) };
}

function ask(
  { world }: Runtime,
  { type }: ResourceDefinition,
  check: (agent: ResourceAgent, signal: AbortSignal) => Promise<Outcome> | undefined,
): Promise<Outcome> {
  return callAgent(world, {
    type,
    timeoutMs: ANSWER_WITHIN_MS,
    outer: new AbortController().signal,
    work: async (agent, signal) => (await check(agent, signal)) ?? OK,
  });
}
