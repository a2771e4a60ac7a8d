/** All that can happen to an owner. A fault that lasts returns the function that ends it. */
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { changesFor } from '../../../src/cluster/wanted/wanted.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import { groupsThatAreDown } from '../../../src/operator/status/status.ts';
import { setMode } from '../simulation/faults/operators.ts';
import type { Trouble } from './agents.ts';
import { COMEBACK_MS, type LoneOwner } from './lone-owner.ts';
import {
  EXTRAS,
  type Extra,
  GROUP,
  inEdition,
  keyOf,
  MISTAKES,
  type Mistake,
  NODE,
  type Resources,
} from './resources.ts';

export type Target = {
  readonly resource: Extra | 'app' | 'ip';
  /** Of an edit. Null: the edit is right. */
  readonly mistake: Mistake | null;
  /** Null: for good. Only an unkillable process lasts that long. */
  readonly lastsMs: Millis | null;
};

type Fault = (owner: LoneOwner, target: Target) => (() => void) | undefined;

const by = 'test';
const THE_GROUP = { kind: 'group', group: GROUP } as const;

function instant(strike: (owner: LoneOwner, target: Target) => unknown): Fault {
  return (owner, target) => void strike(owner, target);
}

function editing(
  change: (resources: Resources, target: Target, edition: number) => Resources,
): Fault {
  return instant((owner, target) => {
    const state = owner.node.daemon?.driver.replica.state;
    const group = state?.groups[GROUP];
    if (state === undefined || group === undefined) return;
    const { definition, revision } = group;
    const resources = change(definition.resources, target, revision);
    const wanted = {
      groups: [{ ...definition, resources }],
      gone: [],
      capacities: {},
      prune: false,
    };
    for (const { command } of changesFor(state, wanted, by, groupsThatAreDown(owner.node.runtime)))
      owner.order(command);
  });
}

function changing(
  change: (resource: ResourceDefinition, target: Target, edition: number) => ResourceDefinition,
): Fault {
  return editing((resources, target, edition) =>
    resources.map((resource) =>
      resource.name === target.resource ? change(resource, target, edition) : resource,
    ),
  );
}

function withMistake(resource: ResourceDefinition, { mistake }: Target): ResourceDefinition {
  if (mistake === null || resource.type !== 'application') return resource;
  return { ...resource, parameters: { ...resource.parameters, ...MISTAKES[mistake] } };
}

function troubling(trouble: Trouble): Fault {
  return ({ troubles, rules }, { resource }) => {
    if (troubles.has(resource)) return undefined;
    troubles.set(resource, trouble);
    return () => {
      troubles.delete(resource);
      for (const process of rules.processes) if (process.isKillPending) process.kill();
    };
  };
}

function inMode(mode: 'standby' | 'maintenance'): Fault {
  return ({ node }) => {
    setMode(node, THE_GROUP, mode);
    return () => setMode(node, THE_GROUP, 'online');
  };
}

const isExtra = (name: string): name is Extra => Object.hasOwn(EXTRAS, name);

/** These concern one resource. */
export const OF_A_RESOURCE = {
  'added-or-removed': editing((resources, target, edition) => {
    const { resource } = target;
    if (!isExtra(resource)) return resources;
    const others = resources.filter(({ name }) => name !== resource);
    const isThere = others.length < resources.length;
    return isThere
      ? others
      : [...resources, withMistake(inEdition(EXTRAS[resource], edition), target)];
  }),
  changed: changing((resource, target, edition) =>
    withMistake(inEdition(resource, edition), target),
  ),
  'stop-corrected': changing(({ parameters: { stop: _, ...parameters }, ...resource }) => ({
    ...resource,
    parameters,
    stopTimeoutMs: resource.stopTimeoutMs + 1,
  })),
  restarted: instant((owner, { resource }) =>
    owner.order({ kind: 'order-resource', group: GROUP, resource, verb: 'restart', by }),
  ),
  ends: instant(({ node: { kernel } }, { resource }) => {
    kernel?.applications.get(keyOf(resource))?.kill('exited');
    kernel?.addresses.delete(keyOf(resource));
  }),
  'start-fails': troubling('start-fails'),
  'start-hangs': troubling('start-hangs'),
  'stop-hangs': troubling('stop-hangs'),
  unkillable: troubling('unkillable'),
} satisfies Record<string, Fault>;

/** Each of these alone costs a group with a disk none of its applications. */
export const BEARABLE = {
  blackout: (owner) => owner.beginBlackout(),
  'daemon-restarts': instant(({ node }) => node.restartDaemon(COMEBACK_MS / 2)),
  'guardian-dies': instant(({ node }) => node.killGuardian()),
} satisfies Record<string, Fault>;

export const HARMFUL = {
  'critical-toggled': changing(({ critical, ...resource }) =>
    critical === false || !isExtra(resource.name) ? resource : { ...resource, critical: false },
  ),
  'stopped-by-hand': instant(({ node }, { resource }) =>
    node.kernel?.applications.get(keyOf(resource))?.stopByHand(),
  ),
  'mount-vanishes': instant(({ node }) => node.kernel?.detach(GROUP)),
  'link-down': ({ node }) => {
    node.illness.linkDown = true;
    for (const tell of node.kernel?.linkWatchers ?? []) tell();
    return () => {
      node.illness.linkDown = false;
    };
  },
  'group-stopped': inMode('standby'),
  maintenance: inMode('maintenance'),
  disarm: (owner) => {
    const forMs = 60_000;
    owner.order({ kind: 'disarm', forMs, expiresAtMs: owner.wallMs + forMs, by });
    return () => owner.order({ kind: 'arm', by });
  },
  /** The leader gives up on this owner, so the group gets a newer epoch. */
  superseded: instant((owner) => {
    const guard = { group: GROUP, expectedEpoch: owner.group.epoch, node: NODE };
    owner.order({ kind: 'takeover-failed', ...guard, code: 'OWNER_WITHOUT_LEASE', detail: '' });
  }),
  'daemon-crashes': instant(({ node, clock }) => {
    node.killDaemon();
    clock.schedule(COMEBACK_MS / 2, () => node.start());
  }),
  'daemon-is-away': ({ node }) => {
    node.killDaemon();
    return () => node.start();
  },
  'daemon-hangs': ({ node }) => {
    node.stopDaemon();
    return () => node.continueDaemon();
  },
  'daemon-stops': instant(({ node }) => node.shutDaemonDown(COMEBACK_MS)),
  'guardian-hangs': ({ node }) => node.hangGuardian('stopped'),
  'power-loss': ({ node }) => {
    node.powerOff();
    return () => node.powerOn();
  },
} satisfies Record<string, Fault>;

export const FAULTS = { ...OF_A_RESOURCE, ...BEARABLE, ...HARMFUL };
export type FaultName = keyof typeof FAULTS;
