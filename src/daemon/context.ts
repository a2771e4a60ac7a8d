/**
 * What a part may read of the node. The driver itself is the context, and this type hides every way to
 * change it. A part that wants a change returns an effect.
 */

import type { Times } from '../cluster/timing.ts';
import type { NodeConfig } from '../config/types.ts';
import type { NodeLease } from '../lease/node-lease.ts';
import type { Millis } from '../lib/ids.ts';
import type { RaftLoop } from './consensus/raft-loop.ts';
import type { Replica } from './consensus/replica.ts';
import type { WitnessLink } from './consensus/witness-link.ts';
import type { Leader } from './leader/leader.ts';
import type { Fitness } from './owner/fitness.ts';
import type { LocalGroups } from './owner/local-groups.ts';
import type { Detection } from './peers/detection.ts';
import type { Members } from './peers/members.ts';
import type { PulseWatch } from './peers/pulse-watch.ts';
import type { LocalVolumes } from './volumes/local-volumes.ts';

/** The part of the configuration that decisions depend on. No other part reaches a trace. */
export type DriverConfig = Pick<
  NodeConfig,
  | 'clusterId'
  | 'node'
  | 'timeouts'
  | 'interconnects'
  | 'members'
  | 'invited'
  | 'groups'
  | 'volumes'
  | 'witness'
> & { readonly times: Times };

type Readable<Part> = Readonly<Omit<Part, 'step' | 'core'>>;

export type NodeContext = {
  /** Times and interconnects follow the committed state, so a part reads them again in each step. */
  readonly config: DriverConfig;
  /** Tells this run of the daemon from earlier ones. */
  readonly incarnation: number;
  /** After a crash, a new daemon needs at least so long. Infinity: no service manager starts one. */
  readonly comebackMs: Millis;
  /** Differs after each boot of this machine. Empty: unknown. */
  readonly bootId: string;
  readonly replica: Readable<Replica>;
  readonly raft: Readable<RaftLoop>;
  readonly witness: Readable<WitnessLink>;
  readonly members: Readable<Members>;
  readonly detection: Readable<Detection>;
  readonly pulse: Readable<PulseWatch>;
  readonly leader: Readable<Leader>;
  readonly lease: Readable<NodeLease>;
  readonly groups: Readable<LocalGroups>;
  readonly volumes: Readable<LocalVolumes>;
  readonly fitness: Readable<Fitness>;
};
