/**
 * What can happen, each with its rate (how often in a hundred faults, roughly) and how long it lasts
 * at most. A fault begins, and answers with what ends it; faults overlap as they like.
 */

import { assertDefined } from '../../../src/lib/assert.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import type { Cluster } from './cluster.ts';
import { claimTaken } from './faults/claims.ts';
import { clientNetworkFaults } from './faults/client-network.ts';
import { groupVerbFaults } from './faults/group-verbs.ts';
import { daemonlessBlackout, flappingBlackout } from './faults/guardians.ts';
import { hiccupFaults, lastingFaults } from './faults/hiccups.ts';
import { hostFaults } from './faults/hosts.ts';
import { livingFaults } from './faults/living.ts';
import { mirrorFaults, standbyFaults } from './faults/mirrors.ts';
import { networkFaults } from './faults/networks.ts';
import { hastyFaults, operatorFaults } from './faults/operators.ts';
import { powerFaults } from './faults/power.ts';
import { pulseFaults, stalledStreams } from './faults/pulse.ts';
import { replicaFaults } from './faults/replicas.ts';
import { resourceFaults, stubbornStart } from './faults/resources.ts';
import { serviceDataFaults } from './faults/service-data.ts';
import { quirkFaults, storageFaults } from './faults/storage.ts';
import { switchFaults } from './faults/switches.ts';
import { volumeFaults } from './faults/volumes.ts';
import { witnessFaults } from './faults/witness.ts';
import type { Machine } from './machine.ts';
import type { Strike } from './script.ts';

/** What a fault meets. */
export type Target = {
  readonly cluster: Cluster;
  readonly machine: Machine;
  readonly other: Machine;
  readonly group: string;
  /** 0 … 999. */
  readonly amount: number;
};

export type Fault = {
  readonly name: string;
  readonly rate: number;
  readonly longestMs: Millis;
  /** Answers with its end, where it does not end at once. */
  readonly begin: (target: Target) => (() => void) | undefined;
};

export type FaultName = string;

/** The family `mixed` draws these. A change to this list changes the script of each of its seeds. */
export const MIXED_FAULTS: readonly Fault[] = [
  ...hostFaults,
  ...networkFaults,
  ...storageFaults,
  ...resourceFaults,
  ...operatorFaults,
];

/** Only scenarios have these. Together with other faults, most can break a promise in a documented way. */
export const DIRECTED_FAULTS: readonly Fault[] = [
  ...quirkFaults,
  stubbornStart,
  stalledStreams,
  ...hastyFaults,
  ...groupVerbFaults,
  ...serviceDataFaults,
  claimTaken,
  ...clientNetworkFaults,
  flappingBlackout,
  daemonlessBlackout,
  ...switchFaults,
];

export const FAULTS: readonly Fault[] = [
  ...MIXED_FAULTS,
  ...livingFaults,
  ...witnessFaults,
  ...volumeFaults,
  ...mirrorFaults,
  ...standbyFaults,
  ...replicaFaults,
  ...powerFaults,
  ...pulseFaults,
  ...hiccupFaults,
  ...lastingFaults,
  ...DIRECTED_FAULTS,
];

export function faultNamed(name: FaultName): Fault {
  return assertDefined(
    FAULTS.find((fault) => fault.name === name),
    `fault ${name}`,
  );
}

/** Whom a strike meets now: it may be aimed at whoever leads or owns something. */
export function targetOf(cluster: Cluster, strike: Strike): Target {
  const { machines } = cluster;
  const { groups } = cluster.options;
  const group = assertDefined(groups[strike.group % groups.length], 'a group').name;
  const drawn = assertDefined(machines[strike.host % machines.length], 'a machine');
  const machine = aimedAt(cluster, strike.aim, group) ?? drawn;
  const others = machines.filter((candidate) => candidate !== machine);
  const other = assertDefined(others[strike.other % others.length], 'another machine');
  return { cluster, machine, other, group, amount: strike.amount };
}

function aimedAt(cluster: Cluster, aim: Strike['aim'], group: string): Machine | null {
  switch (aim) {
    case 'any':
      return null;
    case 'leader':
      return cluster.leader();
    case 'owner':
      return cluster.owner(group);
    case 'busiest':
      return cluster.busiest();
  }
}
