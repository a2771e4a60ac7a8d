/**
 * Says before which actions an address must hold its new clients, and for how long.
 *
 * An address usually comes before the applications and goes after them. In both gaps, the kernel or the application
 * would refuse a client that the group serves a moment later. A restart in place holds no client, because the group's
 * other applications may still serve.
 */
import type { ResourceDefinition } from '../../cluster/definition.ts';
import type { Millis } from '../../lib/ids.ts';
import { classOf, MANIFESTS } from '../../resources/manifests.ts';
import type { GroupRun } from '../../resources/run/group-run.ts';
import { DEFAULT_HOLD_MS } from '../../resources/types/floating-ip/manifest.ts';
import type { Output } from '../effects.ts';
import type { OfKind } from '../events.ts';

/** A login takes several round trips, and a busy server needs a while to check a password. */
export const LOGIN_MS: Millis = 150;

type Run = Pick<GroupRun, 'phase' | 'resources'>;

export const isFloatingIp = ({ type }: ResourceDefinition): boolean => type === 'floating-ip';
export const addressOf = ({ parameters }: ResourceDefinition): string =>
  String(parameters['address']);
const isApplication = (resource: ResourceDefinition) => classOf(resource) === 'application';

export function addressesToHold(
  { verb, definition, context }: OfKind<Output, 'act'>,
  run: Run,
): readonly ResourceDefinition[] {
  if (!context.resources.some(isApplication)) return [];
  const wanted = context.resources.filter(
    (resource) => isFloatingIp(resource) && holdMsOf(resource) > 0,
  );
  // An address on a virtual MAC is there in advance, and answers as soon as that MAC has started.
  if (verb === 'start' && run.phase === 'starting')
    return wanted.filter(({ name, parameters }) =>
      [name, parameters['on']].includes(definition.name),
    );
  // An address that is away may be back before the stop is over.
  return verb === 'stop' && run.phase === 'stopping' && isApplication(definition) ? wanted : [];
}

/** How long the hold must have lasted before the action. A service would fail the logins that are under way. */
export function leadMsOf({
  verb,
  definition,
}: Pick<OfKind<Output, 'act'>, 'verb' | 'definition'>): Millis {
  return verb === 'stop' && MANIFESTS.get(definition.type)?.service !== undefined ? LOGIN_MS : 0;
}

/** 0: the address holds no client. */
export function holdMsOf({ parameters }: ResourceDefinition): Millis {
  const given = parameters['hold-clients'] ?? DEFAULT_HOLD_MS;
  return given === false ? 0 : Number(given);
}

export function isStarted(run: Run, { name }: Pick<ResourceDefinition, 'name'>): boolean {
  return run.resources().some((resource) => resource.name === name && resource.state === 'started');
}
