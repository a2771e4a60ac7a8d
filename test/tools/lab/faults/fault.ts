/** A fault is a beginning, an end, and what Holdfast owes its clients meanwhile. It asserts nothing. */
import type { DerivedTimeouts } from '../../../../src/cluster/timing.ts';
import type { Lab, Machine } from '../lab.ts';
import type { Site, SiteGroup } from '../loop/site.ts';
import type { LogEntry } from '../recording/log-tail.ts';
import type { InjectedFault } from '../recording/record.ts';

/** What the logs show at the moments that a fault can aim at. */
export const MOMENTS = {
  assigned: /^history: assigned/,
  fenced: /^history: fenced/,
  starting: /is starting here$/,
  serving: /is serving here$/,
  stopping: /is stopping here$/,
  killing: /is killing here$/,
  lapsed: /has lapsed/,
  elected: /^leader$/,
  'daemon-ends': /^asked to end/,
  'daemon-starts': /^starting$/,
  'daemon-runs': /^running$/,
  alone: /^history: mirror-alone/,
  copying: /^mirror: copy$/,
  copied: /^mirror: settle$/,
  invited: /^mirror: invite$/,
  required: /^mirror: require$/,
  confirmed: /^mirror: confirm$/,
} as const;
export type Moment = keyof typeof MOMENTS;

/** All tasks of a mirror have the same event, so the task counts as a part of it. */
export const isAt = (moment: Moment, { event, facts }: LogEntry): boolean =>
  MOMENTS[moment].test(event === 'mirror' ? `mirror: ${facts['task']}` : event);

/** The moments that follow when a group loses its owner, when it moves, and when a daemon is replaced. */
export const IN_A_FAILOVER: readonly Moment[] = ['assigned', 'assigned', 'fenced', 'serving'];
export const IN_A_MOVE: readonly Moment[] = ['stopping', 'stopping', 'assigned', 'fenced'];
export const IN_A_RESTART: readonly Moment[] = ['daemon-starts', 'daemon-runs'];
/** The moments that follow when a mirror loses a leg, and gets it back. */
export const IN_A_RESYNC: readonly Moment[] = ['alone', 'copying', 'copying', 'copied'];
/** The same for a replicated database. */
export const IN_A_PAIRING: readonly Moment[] = ['alone', 'invited', 'required', 'confirmed'];

export type Target = { readonly site: Site; readonly node: Machine; readonly group: SiteGroup };

/** Ends a fault. For a fault without a duration, it waits until the action is complete. */
export type Heal = () => Promise<unknown>;
export const NOTHING_TO_HEAL: Heal = async () => {};

/** What decides which faults make sense in a cluster. */
export type Traits = {
  readonly nodes: number;
  readonly spareMb: number;
  readonly localDisks: number;
  readonly lab: Lab['kind'];
  readonly isRouted: boolean;
  readonly isReplicated: boolean;
};

export type Fault = {
  readonly name: string;
  /** `link`: the interconnects of its node. Of two servers, that hits both. */
  readonly reach: InjectedFault['reach'] | 'link';
  /** Beside its node, it hits its group, also if that has moved meanwhile. */
  readonly followsGroup?: true;
  /** Whether it makes sense in a cluster. By default it does. */
  readonly fits?: (cluster: Traits) => boolean;
  /** How often it is drawn, compared with the others. The default is 1. */
  readonly weight?: number;
  /** It has no effect on another node. */
  readonly hitsOnlyOwner?: true;
  /** It is drawn only for the node of the other leg. */
  readonly hitsOnlyStandby?: true;
  /** It has no duration. */
  readonly isInstant?: true;
  /** For how long it is a hiccup, which must cost no kill and no failover. Without this, it is severe at once. */
  readonly bearableMs?: (timeouts: DerivedTimeouts) => number;
  readonly isBearableOnlyAlone?: true;
  /** It takes at most one node away. So the others must serve every group, even if it never ends. */
  readonly canStay?: true;
  /** It keeps Holdfast from replacing a failed node, so no fault can stay beside it. */
  readonly holdsRecoveryBack?: true;
  /** It begins before all other faults, lasts until the cluster has recovered from them, and excuses nothing. */
  readonly isBackground?: true;
  /** What the logs may show next. */
  readonly leadsTo?: readonly Moment[];
  /** Null: it has no effect on this target now, as on a node that is off. */
  inject(target: Target): Promise<Heal | null>;
};

export const ALWAYS = (): number => Number.POSITIVE_INFINITY;
/** A daemon that is silent for this long is neither suspect, nor does it lose its lease. */
export const WITHIN_THE_LEASE = ({ silenceMs, heartbeatMs }: DerivedTimeouts): number =>
  silenceMs - heartbeatMs;

/** For work that goes on until its heal awaits it. A failure before that must not end the process. */
export function awaitedLater(work: Promise<unknown>): Heal {
  work.catch(() => {}); // The heal rejects with it.
  return () => work;
}
