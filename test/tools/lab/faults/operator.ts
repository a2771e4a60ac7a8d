/** What operators do, at the worst moments. The cluster may refuse a command, or lose it in a fault. */
import type { ClusterStatus } from '../../../../src/operator/api/operator.ts';
import { until } from '../kernel/index.ts';
import type { Site } from '../loop/site.ts';
import {
  ALWAYS,
  awaitedLater,
  type Fault,
  type Heal,
  IN_A_MOVE,
  IN_A_RESTART,
  NOTHING_TO_HEAL,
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

/** Changes the definition of a running group. */
export const apply: Fault = {
  name: 'apply',
  reach: 'group',
  weight: 2,
  isInstant: true,
  leadsTo: IN_A_MOVE,
  inject: async ({ site, group }) => awaitedLater(site.applyNextEdition(group)),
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
