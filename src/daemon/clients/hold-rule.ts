/**
 * Says before which actions an address must hold its new clients, and for how long.
 *
 * An address usually comes before the applications and goes after them. In both gaps, the kernel or the application
 * would refuse a client that the group serves a moment later. The same holds for a restart in place.
 */
import { criticalIn } from '../../cluster/critical.ts';
import type { ResourceDefinition } from '../../cluster/definition.ts';
import type { GroupState } from '../../cluster/state.ts';
import type { Millis } from '../../lib/ids.ts';
import type { GroupResources } from '../../owner/group-resources.ts';
import { classOf, MANIFESTS } from '../../resources/manifests.ts';
import { DEFAULT_HOLD_MS } from '../../resources/network/floating-ip/manifest.ts';
import type { Output } from '../effects.ts';
import type { OfKind } from '../events.ts';

/** A login takes several round trips, and a busy server needs a while to check a password. */
export const LOGIN_MS: Millis = 150;

type Run = Pick<GroupResources, 'phase' | 'states'>;

export const isFloatingIp = ({ type }: ResourceDefinition): boolean => type === 'floating-ip';
export const addressOf = ({ parameters }: ResourceDefinition): string =>
  String(parameters['address']);
const isService = ({ type }: ResourceDefinition) => MANIFESTS.get(type)?.service !== undefined;
const isApplication = (resource: ResourceDefinition) => classOf(resource) === 'application';

/** `hasServed`: this epoch has served, so the phase `starting` is a restart in place. */
export function addressesToHold(
  { verb, definition, context }: OfKind<Output, 'act'>,
  run: Run,
  hasServed = false,
): readonly ResourceDefinition[] {
  const critical = criticalIn(context.resources);
  const isCritical = critical.some(({ name }) => name === definition.name);
  if (!isCritical || !critical.some(isApplication)) return [];
  const wanted = critical.filter((resource) => isFloatingIp(resource) && holdMsOf(resource) > 0);
  if (hasServed && run.phase === 'starting')
    return ['stop', 'prepare', 'start'].includes(verb) ? wanted : [];
  // An address on a virtual MAC is there in advance, and answers as soon as that MAC has started.
  if (verb === 'start' && run.phase === 'starting')
    return wanted.filter(({ name, parameters }) =>
      [name, parameters['on']].includes(definition.name),
    );
  // An address that is away may be back before the stop is over.
  return verb === 'stop' && run.phase === 'stopping' && isApplication(definition) ? wanted : [];
}

/** Whether another application serves on during a restart in place. The hold must then spare its clients. */
export function servesOthers({ verb, definition }: OfKind<Output, 'act'>, run: Run): boolean {
  return (
    run.phase === 'starting' &&
    run.states().some((resource) => {
      const isEnding = verb === 'stop' && resource.name === definition.name;
      return classOf(resource) === 'application' && resource.state === 'started' && !isEnding;
    })
  );
}

/**
 * The ports of the services that are not up. A hold that spares listeners must still cover them, because a server
 * listens during its shutdown and its recovery, and turns each client away.
 */
export function portsInRestart({ context }: OfKind<Output, 'act'>, run: Run): readonly number[] {
  return context.resources
    .filter((resource) => isService(resource) && !isStarted(run, resource))
    .map(({ type, parameters }) =>
      Number(parameters['port'] ?? MANIFESTS.get(type)?.service?.port),
    );
}

/** A start has failed since the group last served. All tries share the time of one hold. */
export function isRetry({ failedStarts }: Pick<GroupState, 'failedStarts'>): boolean {
  return Object.keys(failedStarts).length > 0;
}

/** How long the hold must have lasted before the action. A service would fail the logins that are under way. */
export function leadMsOf({
  verb,
  definition,
}: Pick<OfKind<Output, 'act'>, 'verb' | 'definition'>): Millis {
  return verb === 'stop' && isService(definition) ? LOGIN_MS : 0;
}

/** 0: the address holds no client. */
export function holdMsOf({ parameters }: ResourceDefinition): Millis {
  const given = parameters['hold-clients'] ?? DEFAULT_HOLD_MS;
  return given === false ? 0 : Number(given);
}

export function isStarted(run: Run, { name }: Pick<ResourceDefinition, 'name'>): boolean {
  return run.states().some((resource) => resource.name === name && resource.state === 'started');
}
