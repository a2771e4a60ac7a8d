/** Faults of single processes. A node sees only its own, so a pattern can hit no other. */
import { DAEMON_PATTERN, GUARDIAN_PATTERN } from '../daemon-command.ts';
import type { ProcessKind } from '../journal.ts';
import {
  ALWAYS,
  type Fault,
  type Heal,
  IN_A_RESTART,
  NOTHING_TO_HEAL,
  type Target,
  WITHIN_THE_LEASE,
} from './fault.ts';

/** Returns the ids of the processes that got the signal. */
async function send(signal: 'KILL' | 'STOP', process: ProcessKind, { site, node, group }: Target) {
  const pattern = {
    daemon: DAEMON_PATTERN,
    guardian: GUARDIAN_PATTERN,
    application: group.program,
  }[process];
  if (pattern === null || site.power.isAway(node)) return [];
  // The workers of an application are hit too, but not what the daemon and the guardian have started.
  const children = process === 'application' ? '$(for pid in $pids; do pgrep -P $pid; done)' : '';
  const { output } = await node.exec(
    `pids=$(pgrep -f '${pattern}') && kill -${signal} $pids && echo $pids ${children}`,
  );
  const pids = /^[\d ]+$/m.exec(output)?.[0].split(' ') ?? [];
  if (children !== '' && pids.length > 0)
    await site.power.whileOn(node, () => node.exec(`kill -${signal} ${pids.join(' ')}`));
  return pids;
}

async function kill(process: ProcessKind, target: Target): Promise<Heal | null> {
  const { site, node } = target;
  // The journal comes first, because a successor may start before the answer of the node is here.
  if (!site.power.isAway(node)) site.lab.journal.note({ kind: 'killed', node: node.id, process });
  if ((await send('KILL', process, target)).length === 0) return null;
  const member = site.all.cluster.node(node.id);
  if (process !== 'daemon' || member.isSupervised) return NOTHING_TO_HEAL;
  return site.power.inThisBoot(node, () => member.start());
}

async function hang(process: ProcessKind, target: Target): Promise<Heal | null> {
  const { site, node } = target;
  const hung = { kind: 'hung', node: node.id, process } as const;
  // The first heal would end both hangs. A node has several applications, and the checkers do not read their entries.
  if (process !== 'application' && site.lab.journal.lasts(hung)) return null;
  const pids = await send('STOP', process, target);
  if (pids.length === 0) return null;
  site.lab.journal.begin(hung);
  return site.power.inThisBoot(node, async () => {
    // A process may have been killed meanwhile.
    await node.exec(`kill -CONT ${pids.join(' ')}`);
    site.lab.journal.end(hung);
  });
}

export const daemonKill: Fault = {
  name: 'daemon-kill',
  reach: 'node',
  weight: 2,
  isInstant: true,
  leadsTo: IN_A_RESTART,
  inject: (target) => kill('daemon', target),
};

export const guardianKill: Fault = {
  name: 'guardian-kill',
  reach: 'node',
  isInstant: true,
  bearableMs: ALWAYS,
  isBearableOnlyAlone: true,
  inject: (target) => kill('guardian', target),
};

export const applicationKill: Fault = {
  name: 'application-kill',
  reach: 'group',
  hitsOnlyOwner: true,
  weight: 2,
  isInstant: true,
  leadsTo: ['starting', 'serving'],
  inject: (target) => kill('application', target),
};

export const daemonHang: Fault = {
  name: 'daemon-hang',
  reach: 'node',
  weight: 2,
  bearableMs: WITHIN_THE_LEASE,
  canStay: true,
  leadsTo: ['assigned'],
  inject: (target) => hang('daemon', target),
};

export const guardianHang: Fault = {
  name: 'guardian-hang',
  reach: 'node',
  weight: 2,
  bearableMs: WITHIN_THE_LEASE,
  canStay: true,
  leadsTo: ['lapsed'],
  inject: (target) => hang('guardian', target),
};

export const applicationHang: Fault = {
  name: 'application-hang',
  reach: 'group',
  hitsOnlyOwner: true,
  bearableMs: WITHIN_THE_LEASE,
  inject: (target) => hang('application', target),
};
