/** What a node does next that does not run the primary. Reference: README.md, "The rules". */
import type { Millis } from '../lib/ids.ts';
import type { Situation } from './situation.ts';
import type { Lane, ReplicaState, Task } from './state.ts';

/** The pause between two joins doubles, because a standby that fails again and again stalls the commits each time. */
export const JOIN_PAUSE_MS = { first: 500, longest: 60_000 } as const;

type Rule = (state: ReplicaState, situation: Situation) => Task | null;

export const STANDBY_RULES: Readonly<Record<Lane, Rule>> = {
  log: (state, situation) =>
    state.join.kind === 'checked' && situation.server.kind === 'none'
      ? { kind: 'commit-join', pairing: situation.standing.pairings + 1 }
      : null,
  switch: () => null,
  work: nextWork,
  update: () => null,
};

/** The leg is behind, and an owner is there to copy from. */
export function needsCopy({ standing, peer, demand, isGroupHere }: Situation): boolean {
  const { leg, isCurrent, isPeerCurrent, owner, isDisarmed } = standing;
  const isHeard = peer === 'heard' || peer === 'rerouted';
  const isFree = demand === 'none' && !isGroupHere && !isDisarmed;
  return leg !== null && !isCurrent && isPeerCurrent && owner === 'other' && isHeard && isFree;
}

function nextWork(state: ReplicaState, situation: Situation): Task | null {
  const { standing, server, now } = situation;
  const { join } = state;
  if (server.kind !== 'none') return mustStop(state, situation) ? { kind: 'stop' } : null;
  if (!needsCopy(situation) || state.running.log !== null) return null;
  if (join.kind === 'none')
    return now >= nextJoinMs(state) ? { kind: 'check-leg', purpose: 'join' } : null;
  // The log must have given up the old data of this leg.
  const mayCopy = join.kind === 'invited' && join.pairing === standing.pairing && !standing.isStale;
  return mayCopy ? { kind: 'follow', pairing: join.pairing } : null;
}

function mustStop({ followed }: ReplicaState, situation: Situation): boolean {
  const { standing, server, demand, isGroupHere } = situation;
  if (isGroupHere || (standing.owner === 'self' && demand !== 'end')) return false;
  // An operator may run a server by hand, as for an upgrade. Only a copy needs it gone.
  if (server.kind !== 'standby') return needsCopy(situation);
  if (standing.leg === null || demand === 'end') return true;
  // A current leg has lost its stream for good if the primary has ended, but its promotion is quicker than a start.
  if (standing.isCurrent) return standing.isStopped;
  // The standby of an earlier daemon may never connect, and the owner would wait for it without end.
  return followed === null || followed !== standing.pairing || followed !== server.pairing;
}

function nextJoinMs({ joins: { count, lastMs } }: ReplicaState): Millis {
  if (count === 0) return 0;
  return lastMs + Math.min(JOIN_PAUSE_MS.longest, JOIN_PAUSE_MS.first * 2 ** (count - 1));
}
