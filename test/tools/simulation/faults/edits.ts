/**
 * An operator changes a running group in place, restarts one of its resources, or stops the application with its own
 * tools. The optional exporter may die.
 */
import type { ResourceDefinition } from '../../../../src/cluster/definition.ts';
import { changesFor } from '../../../../src/cluster/wanted.ts';
import type { Fault } from '../faults.ts';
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
  (all, app) => toggled(all, { ...helper(app, 'second'), type: 'floating-ip', needs: [] }),
  (all, app, amount) =>
    changed(all, 'app', { stopTimeoutMs: app.stopTimeoutMs + 1 + amount / 1_000 }),
  (all, _, amount) => changed(all, 'app', { parameters: { command: [`edition ${amount}`] } }),
  (all, _, amount) => changed(all, 'exporter', { parameters: { command: [`edition ${amount}`] } }),
];

export const editFaults: readonly Fault[] = [
  {
    name: 'edit',
    rate: 20,
    longestMs: 1,
    begin: ({ machine, group, amount }) => {
      const state = machine.daemon?.driver.replica.state;
      const before = state?.groups[group]?.definition;
      const app = before?.resources.find(({ name }) => name === 'app');
      if (state === undefined || before === undefined || app === undefined) return;
      const resources = EDITS[amount % EDITS.length]?.(before.resources, app, amount) ?? [];
      const wanted = { groups: [{ ...before, resources }], gone: [], capacities: {}, prune: false };
      for (const { command } of changesFor(state, wanted, by)) ask(machine, command);
      return undefined;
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
