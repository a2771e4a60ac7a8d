/**
 * An operator changes a running group in place, restarts one of its resources, or stops the application with its own
 * tools. An edit may fail on every node. An optional resource may die, or be unable to start and to stop.
 */
import type { ResourceDefinition } from '../../../../src/cluster/definition.ts';
import { changesFor } from '../../../../src/cluster/wanted/wanted.ts';
import { groupsThatAreDown } from '../../../../src/operator/status/status.ts';
import type { Fault } from '../faults.ts';
import type { Machine } from '../machine.ts';
import { ask } from './operators.ts';

type Resources = readonly ResourceDefinition[];
type Edit = (resources: Resources, app: ResourceDefinition, amount: number) => Resources;

const by = 'simulation';

const changed = (all: Resources, name: string, change: Partial<ResourceDefinition>): Resources =>
  all.map((resource) => (resource.name === name ? { ...resource, ...change } : resource));

/** Adds the resource, or removes it. */
function toggled(all: Resources, resource: ResourceDefinition): Resources {
  const others = all.filter(({ name }) => name !== resource.name);
  return others.length < all.length ? others : [...all, resource];
}

function helper(app: ResourceDefinition, name: string): ResourceDefinition {
  return { ...app, name, type: 'application', needs: ['app'], parameters: {} };
}

const EDITS: readonly Edit[] = [
  (all, app) => toggled(all, { ...helper(app, 'exporter'), critical: false }),
  (all, app) => toggled(all, helper(app, 'sidecar')),
  (all, app) => toggled(all, { ...helper(app, 'mailer'), needs: ['ip'], critical: false }),
  (all, app) => toggled(all, { ...helper(app, 'second'), type: 'floating-ip', needs: [] }),
  (all, app, amount) =>
    changed(all, 'app', { stopTimeoutMs: app.stopTimeoutMs + 1 + amount / 1_000 }),
  (all, _, amount) => changed(all, 'app', { parameters: { command: [`edition ${amount}`] } }),
  (all, _, amount) => changed(all, 'exporter', { parameters: { command: [`edition ${amount}`] } }),
];

function order(machine: Machine, group: string, edit: Edit | undefined, amount: number): void {
  const state = machine.daemon?.driver.replica.state;
  const before = state?.groups[group]?.definition;
  const app = before?.resources.find(({ name }) => name === 'app');
  if (state === undefined || before === undefined || app === undefined) return;
  const resources = edit?.(before.resources, app, amount) ?? [];
  const wanted = { groups: [{ ...before, resources }], gone: [], capacities: {}, prune: false };
  for (const { command } of changesFor(state, wanted, by, groupsThatAreDown(machine.runtime)))
    ask(machine, command);
}

/** The operator repairs the resource that could not stop, and ends by hand what is left of it. */
export function repairOptional({ illness, kernel }: Machine): void {
  const name = illness.failStop;
  if (name === null) return;
  Object.assign(illness, { failStop: null, failStart: null });
  for (const key of kernel?.applications.keys() ?? [])
    if (key.endsWith(`/${name}`)) kernel?.kill(key);
}

export const editFaults: readonly Fault[] = [
  {
    name: 'edit',
    rate: 20,
    longestMs: 1,
    begin: ({ machine, group, amount }) => {
      order(machine, group, EDITS[amount % EDITS.length], amount);
      return undefined;
    },
  },
  {
    name: 'edit-fails',
    rate: 5,
    longestMs: 4_000,
    begin: ({ cluster, machine, group, amount }) => {
      const name = amount % 2 === 0 ? 'app' : 'sidecar';
      const mistake: Edit = (all, app) => {
        const resource = all.find((known) => known.name === name) ?? helper(app, name);
        const wrong = { ...resource, parameters: { command: [`edition ${amount}`] } };
        return all.includes(resource) ? changed(all, name, wrong) : [...all, wrong];
      };
      for (const { illness } of cluster.machines) illness.failStart = name;
      order(machine, group, mistake, amount);
      return () => {
        for (const { illness } of cluster.machines) illness.failStart = null;
      };
    },
  },
  {
    name: 'optional-broken',
    rate: 5,
    longestMs: 8_000,
    begin: ({ cluster, group, amount }) => {
      const name = amount % 2 === 0 ? 'exporter' : 'mailer';
      const owner = cluster.owner(group);
      if (owner === null || owner.illness.failStop !== null) return undefined;
      Object.assign(owner.illness, { failStop: name, ...(amount % 4 < 2 && { failStart: name }) });
      return () => repairOptional(owner);
    },
  },
  {
    name: 'resource-restarted',
    rate: 5,
    longestMs: 1,
    begin: ({ machine, group, amount }) => {
      const resource = ['app', 'ip', 'exporter'][amount % 3] ?? 'app';
      ask(machine, { kind: 'order-resource', group, resource, verb: 'restart', by });
      return undefined;
    },
  },
  {
    name: 'application-stopped',
    rate: 5,
    longestMs: 1,
    begin: ({ cluster, group }) => {
      cluster.owner(group)?.kernel?.applications.get(`${group}/app`)?.stopByHand();
      return undefined;
    },
  },
  {
    name: 'helper-dies',
    rate: 5,
    longestMs: 1,
    begin: ({ cluster, group, amount }) => {
      cluster.owner(group)?.kernel?.kill(`${group}/${amount % 4 === 0 ? 'sidecar' : 'exporter'}`);
      return undefined;
    },
  },
];
