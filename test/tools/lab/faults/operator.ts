/** What operators do, at the worst moments. The cluster may refuse a command, or lose it in a fault. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterStatus } from '../../../../src/operator/api/operator.ts';
import { until } from '../kernel/index.ts';
import type { Site } from '../loop/site.ts';
import type { Resource } from '../workloads/workload.ts';
import {
  ALWAYS,
  awaitedLater,
  type Fault,
  type Heal,
  IN_A_MOVE,
  IN_A_RESTART,
  NOTHING_TO_HEAL,
  type Target,
} from './fault.ts';

const UNDO_LIMIT_MS = 300_000;
const AMID_FAULTS = { mayCollide: true } as const;

type Request = { readonly path: string; readonly body: object };

/** Sends a command now. Its heal repeats the opposite command until a current status shows that it is in force. */
function withUndo(
  site: Site,
  command: Request,
  undo: Request,
  isUndone: (status: ClusterStatus) => boolean,
): Heal {
  const sent = awaitedLater(site.command(command.path, command.body));
  return async () => {
    await sent();
    const undoOnce = async () => {
      await site.command(undo.path, undo.body);
      const status = await site.currentStatus();
      return status !== undefined && isUndone(status);
    };
    await until(undoOnce, {
      what: `the cluster takes ${undo.path}`,
      limitMs: UNDO_LIMIT_MS,
      intervalMs: 500,
    });
  };
}

const modeOfNode =
  (mode: 'standby' | 'maintenance'): Fault['inject'] =>
  async ({ site, node }) => {
    const subject = { kind: 'node', node: node.name };
    return withUndo(
      site,
      { path: 'mode', body: { subject, mode } },
      { path: 'mode', body: { subject, mode: 'online' } },
      ({ members }) =>
        members.some((member) => member.node === node.name && member.mode === 'online'),
    );
  };

/** Moves the group to the node. If that is its owner, the cluster chooses another one. */
export const move: Fault = {
  name: 'move',
  reach: 'group',
  weight: 3,
  isInstant: true,
  leadsTo: IN_A_MOVE,
  async inject({ site, node, group }) {
    const to = site.ownerOf(group).node === node.id ? null : node.name;
    return awaitedLater(site.command(`groups/${group.name}/move`, { to, locationPreferenceMs: 0 }));
  },
};

export const groupRestart: Fault = {
  name: 'group-restart',
  reach: 'group',
  weight: 2,
  isInstant: true,
  leadsTo: IN_A_MOVE,
  inject: async ({ site, group }) => awaitedLater(site.command(`groups/${group.name}/restart`, {})),
};

export const groupStop: Fault = {
  name: 'group-stop',
  reach: 'group',
  holdsRecoveryBack: true,
  leadsTo: ['stopping'],
  inject: async ({ site, group: { name } }) =>
    withUndo(
      site,
      { path: `groups/${name}/stop`, body: {} },
      { path: `groups/${name}/start`, body: {} },
      ({ groups }) => groups.some(({ group, mode }) => group === name && mode === 'online'),
    ),
};

export const standby: Fault = {
  name: 'standby',
  reach: 'node',
  weight: 2,
  canStay: true,
  leadsTo: IN_A_MOVE,
  inject: modeOfNode('standby'),
};

export const maintenance: Fault = {
  name: 'maintenance',
  reach: 'node',
  bearableMs: ALWAYS,
  inject: modeOfNode('maintenance'),
};

export const disarm: Fault = {
  name: 'disarm',
  reach: 'cluster',
  bearableMs: ALWAYS,
  holdsRecoveryBack: true,
  inject: async ({ site }) =>
    withUndo(
      site,
      { path: 'disarm', body: { forMs: 3_600_000 } },
      { path: 'arm', body: {} },
      ({ groups }) => groups.every(({ disarmed }) => disarmed === undefined),
    ),
};

/** Applies other resources, until its heal. */
const withResources =
  (change: (resources: readonly Resource[]) => readonly Resource[]): Fault['inject'] =>
  async (target) => {
    const { definition } = target.group;
    const changed = { ...definition, resources: change(definition.resources) };
    const sent = awaitedLater(target.site.apply([changed], '--no-wait'));
    return async () => {
      await sent();
      await restoreDefinition(target);
    };
  };

/** Repeats the group's own definition until no failover can roll that back. */
async function restoreDefinition({ site, group: { definition } }: Target): Promise<void> {
  const undoOnce = async () => {
    // A node that lags behind may find that nothing differs.
    const { node: leader, groups = [] } = (await site.currentStatus()) ?? {};
    const node = site.lab.nodes.find(({ name }) => name === leader);
    if (node === undefined) return false;
    const { status, output } = await site.apply([definition], '--no-wait --json', node);
    const isEditing = groups.some(({ group, edit }) => group === definition.name && edit);
    return status === 0 && !isEditing && /"changes":\s*\[\]/.test(output);
  };
  const what = `${definition.name} has its own definition`;
  await until(undoOnce, { what, limitMs: UNDO_LIMIT_MS, intervalMs: 500 });
}

/** Changes the last resource of a running group, which restarts in place. */
export const apply: Fault = {
  name: 'apply',
  reach: 'group',
  weight: 2,
  isInstant: true,
  leadsTo: ['starting', 'serving'],
  inject: withResources((resources) =>
    resources.map((resource) =>
      resource === resources.at(-1) ? { ...resource, environment: { EDITION: '2' } } : resource,
    ),
  ),
};

/** Changes the mount options of a running group, which takes a new epoch. */
export const applyStorage: Fault = {
  name: 'apply-storage',
  reach: 'group',
  leadsTo: IN_A_MOVE,
  inject: withResources((resources) =>
    resources.map((resource) => {
      const options = [resource['options'] ?? [], 'nodiratime'].flat();
      return resource.type === 'filesystem' ? { ...resource, options } : resource;
    }),
  ),
};

/** Gives each resource another timeout, and adds an exporter that keeps failing. No client may notice that. */
export const edit: Fault = {
  name: 'edit',
  reach: 'node',
  weight: 2,
  bearableMs: ALWAYS,
  isBearableOnlyAlone: true,
  inject: withResources((resources) => [
    ...resources.map((resource) => ({ ...resource, 'start-timeout': '2min' })),
    { name: 'exporter', type: 'application', critical: false, command: ['sleep', '1'] },
  ]),
};

/** Adds a critical resource that cannot start. The rollback must not disturb a client. */
export const mistakenEdit: Fault = {
  ...edit,
  name: 'mistaken-edit',
  inject: withResources((resources) => [
    ...resources,
    { name: 'typo', type: 'application', command: ['sh', '-c', 'exit 3'] },
  ]),
};

/** Adds optional resources that do not stop: one ignores its signal, and one has a slow stop command that fails. */
export const brokenOptional: Fault = {
  ...edit,
  name: 'broken-optional',
  inject: withResources((resources) => [
    ...resources,
    {
      name: 'deaf',
      type: 'application',
      critical: false,
      command: ['sh', '-c', 'trap "" TERM; exec sleep 1d'],
      'stop-timeout': '8s',
    },
    {
      name: 'notify',
      type: 'steps',
      critical: false,
      needs: [],
      start: ['true'],
      stop: ['sh', '-c', 'sleep 2; exit 1'],
    },
  ]),
};

/** The resource of `differs` that needs the right password. */
export const LOGIN = 'login';

/** Adds a resource whose password file is outdated on one standby. Then it orders a move there, and one to any node. */
export const differs: Fault = {
  name: 'differs',
  reach: 'group',
  weight: 3,
  leadsTo: IN_A_MOVE,
  fits: ({ lab }) => lab !== 'kernel',
  async inject(target) {
    const { site, node, group } = target;
    const { nodes } = site.lab;
    const owner = site.ownerOf(group).node;
    const outdated = node.id === owner ? site.lab.guest(1 + (owner % nodes.length)) : node;
    // A node's share outlasts a power loss.
    const file = `${group.name}.env`;
    const write = ({ share }: typeof node, password: string) =>
      writeFileSync(join(share, file), `PASSWORD=${password}\n`, { mode: 0o600 });
    for (const each of nodes) write(each, each === outdated ? 'old' : 'new');
    const login = {
      name: LOGIN,
      type: 'steps',
      start: ['sh', '-c', 'test $PASSWORD = new'],
      'environment-file': `/lab/${file}`,
    };
    const resources = [...group.definition.resources, login];
    const moves = async () => {
      if ((await site.apply([{ ...group.definition, resources }], '--timeout 10s')).status !== 0)
        return;
      for (const to of [outdated.name, null])
        await site.holdfast(`move ${group.name} ${to ?? ''} --for 0s --timeout 10s`);
    };
    const moved = awaitedLater(moves());
    return async () => {
      await moved();
      write(outdated, 'new');
      await restoreDefinition(target);
    };
  },
};

export const restart: Fault = {
  name: 'restart',
  reach: 'node',
  weight: 3,
  isInstant: true,
  bearableMs: ALWAYS,
  isBearableOnlyAlone: true,
  leadsTo: ['daemon-ends', ...IN_A_RESTART],
  async inject({ site, node }) {
    if (site.power.isAway(node)) return null;
    return awaitedLater(
      site.power.whileOn(node, () => site.all.cluster.node(node.id).restart(AMID_FAULTS)),
    );
  },
};

/** Restarts each daemon as soon as the one before is ready, as a hasty upgrade does. */
export const rollingRestart: Fault = {
  ...restart,
  name: 'rolling-restart',
  reach: 'cluster',
  weight: 1,
  async inject(target) {
    const restartAll = async () => {
      for (const node of target.site.lab.nodes)
        await ((await restart.inject({ ...target, node })) ?? NOTHING_TO_HEAL)();
    };
    return awaitedLater(restartAll());
  },
};

export const stop: Fault = {
  name: 'stop',
  reach: 'node',
  weight: 2,
  canStay: true,
  leadsTo: IN_A_MOVE,
  async inject({ site, node }) {
    if (site.power.isAway(node)) return null;
    const member = site.all.cluster.node(node.id);
    const stopped = awaitedLater(site.power.whileOn(node, () => member.stop(AMID_FAULTS)));
    return site.power.inThisBoot(node, async () => {
      await stopped();
      await member.start(AMID_FAULTS);
    });
  },
};

/** Enlarges the group's LUN, and begins its growth. */
export const grow: Fault = {
  name: 'grow',
  reach: 'group',
  weight: 4,
  isInstant: true,
  bearableMs: ALWAYS,
  fits: ({ spareMb }) => spareMb !== 0,
  async inject({ site, group }) {
    if (site.power.isAway(site.lab.storage)) return null;
    if (!(await site.lab.enlargeLun(group.luns[0] ?? 0, 32))) return null;
    return awaitedLater(site.command(`groups/${group.name}/grow`, {}));
  },
};
