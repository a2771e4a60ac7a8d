/** Operators who ask for things at bad moments. */
import type { Command, MemberRole } from '../../../../src/cluster/command.ts';
import { clashOf } from '../../../../src/cluster/initiators.ts';
import { MAX_EPOCH } from '../../../../src/lib/ids.ts';
import type { Fault } from '../faults.ts';
import type { Machine } from '../machine.ts';
import { EPOCH_MS } from '../world.ts';

const LIMIT_MS = 1_000;

type Mode = Extract<Command, { kind: 'set-mode' }>;

export function ask(machine: Machine, command: Command): void {
  const { daemon, isAwake } = machine;
  if (daemon === null || !isAwake) return;
  void daemon.runtime.submit(command, LIMIT_MS);
}

export function setMode(machine: Machine, subject: Mode['subject'], mode: Mode['mode']): void {
  ask(machine, { kind: 'set-mode', subject, mode, by: 'simulation' });
}

/** Says that all is repaired: `cleanup` and `inherit`. */
export function declareRepaired(via: Machine): void {
  const state = via.daemon?.driver.replica.state;
  if (state === undefined) return;
  const by = 'simulation';
  const forget = { kind: 'forget-failures', throughEpoch: MAX_EPOCH, by } as const;
  for (const [node, { losses }] of Object.entries(state.members)) {
    if (losses.length > 0) ask(via, { ...forget, subject: { kind: 'node', node } });
    if (clashOf(state, node) !== null) ask(via, { kind: 'inherit-initiators', node, by });
  }
  for (const group of Object.keys(state.groups))
    ask(via, { ...forget, subject: { kind: 'group', group } });
}

export function setRole(via: Machine, node: string, role: MemberRole): void {
  ask(via, { kind: 'set-role', node, role, by: 'simulation' });
}

const DEMOTION = 'demotion';
const JOIN = 'join';
const LEAVE = 'leave';
const LEARNER_JOINS = 'learner-joins';
const ROLE_CHANGED = 'role-changed';
export const REPLACED = 'machine-replaced';

/** After one of these another majority counts than that of the founders. */
export const CHANGES_OF_MEMBERS: readonly string[] = [
  DEMOTION,
  JOIN,
  LEAVE,
  LEARNER_JOINS,
  ROLE_CHANGED,
  REPLACED,
];

const A_YEAR_MS = 31_536_000_000;
/** Whoever leaves never comes back: so many voters stay. */
const LEAST_VOTERS = 3;

const ROLES: readonly MemberRole[] = ['voter', 'voter', 'learner', 'leaving'];

/** An invitation of the next spare, the admission by it, and the first start of its daemon. */
function join(via: Machine, role: 'voter' | 'learner'): undefined {
  const { daemon, cluster } = via;
  const spare = cluster.machines.find(({ name }) => !cluster.isAdmitted(name));
  if (daemon === null || !via.isAwake || spare === undefined) return;
  const { name: node, number } = spare;
  const peerId = `invitation-${node}`;
  const invite: Command = {
    kind: 'invite',
    peerId,
    node,
    role,
    expiresAtMs: EPOCH_MS + A_YEAR_MS,
    by: 'simulation',
  };
  const admission: Command = {
    kind: 'admit-member',
    member: cluster.memberOf(number),
    invitation: peerId,
  };
  const { runtime } = daemon;
  void runtime.submit(invite, LIMIT_MS).then(async (invited) => {
    if (invited?.ok && (await runtime.submit(admission, LIMIT_MS))?.ok) cluster.admit(node);
  });
}

/** These operators do not look whether a change is wise. The cluster may shrink to one voter. */
export const hastyFaults: readonly Fault[] = [
  { name: LEARNER_JOINS, rate: 10, longestMs: 1, begin: ({ machine }) => join(machine, 'learner') },
  {
    name: ROLE_CHANGED,
    rate: 16,
    longestMs: 1,
    begin: ({ machine, other, amount }) =>
      void setRole(other, machine.name, ROLES[(amount + 1) % ROLES.length] ?? 'voter'),
  },
];

export const operatorFaults: readonly Fault[] = [
  {
    name: 'move',
    rate: 5,
    longestMs: 1,
    begin: ({ machine, other, group }) => {
      const state = machine.daemon?.driver.replica.state.groups[group];
      const expectedEpoch = state?.epoch ?? 0;
      const to = other.name;
      const guard = { group, expectedEpoch, to, reason: 'move', by: 'simulation' } as const;
      ask(machine, { kind: 'release', ...guard });
      return undefined;
    },
  },
  {
    name: 'standby',
    rate: 2,
    longestMs: 3_000,
    begin: ({ cluster, machine, other, group, amount }) => {
      const subject =
        amount % 2 === 0
          ? ({ kind: 'node', node: machine.name } as const)
          : ({ kind: 'group', group } as const);
      setMode(other, subject, 'standby');
      return () => {
        const awake = cluster.machines.find(({ isAwake }) => isAwake);
        if (awake !== undefined) setMode(awake, subject, 'online');
      };
    },
  },
  {
    name: 'maintenance',
    rate: 2,
    longestMs: 4_000,
    begin: ({ cluster, machine, other, group, amount }) => {
      const subjects = [
        { kind: 'cluster' },
        { kind: 'node', node: machine.name },
        { kind: 'group', group },
      ] as const;
      const subject = subjects[amount % subjects.length] ?? subjects[0];
      setMode(other, subject, 'maintenance');
      return () => {
        const awake = cluster.machines.find(({ isAwake }) => isAwake);
        if (awake !== undefined) setMode(awake, subject, 'online');
      };
    },
  },
  {
    name: DEMOTION,
    rate: 2,
    longestMs: 4_000,
    begin: ({ cluster, machine, other }) => {
      setRole(other, machine.name, 'learner');
      return () => {
        const awake = cluster.machines.find(({ isAwake }) => isAwake);
        if (awake !== undefined) setRole(awake, machine.name, 'voter');
      };
    },
  },
  {
    name: JOIN,
    rate: 2,
    longestMs: 1,
    begin: ({ machine }) => join(machine, 'voter'),
  },
  {
    name: LEAVE,
    rate: 1,
    longestMs: 1,
    begin: ({ cluster, machine, other }) => {
      const members = cluster.leader()?.daemon?.driver.replica.state.members ?? {};
      const staying = Object.values(members).filter(({ role }) => role === 'voter').length - 1;
      if (staying >= LEAST_VOTERS) setRole(other, machine.name, 'leaving');
      return undefined;
    },
  },
  {
    name: 'leadership-transfer',
    rate: 2,
    longestMs: 1,
    begin: ({ cluster, machine, other }) => {
      const leader = cluster.leader();
      if (leader?.daemon == null || !leader.isAwake) return undefined;
      const to = leader === machine ? other.name : machine.name;
      leader.daemon.runtime.post({ kind: 'transfer', to, timeoutMs: 500 });
      return undefined;
    },
  },
];
