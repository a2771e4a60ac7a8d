/**
 * What the agent of one resource is doing, and what its last answers have left behind. Critical and optional resources
 * share this machine. It decides nothing: its owner asks for a verb, and passes the answer on.
 *
 * A resource waits for one answer at a time. A new verb replaces the one that is under way, whose answer is then late.
 */
import type { ResourceClass } from '../cluster/definition.ts';
import { assert } from '../lib/assert.ts';
import { MAX_KILLS } from '../planner/stop-budget.ts';
import type { ActionEnd, ActionVerb, RunResourceState } from './run-types.ts';

type State = RunResourceState;
type Transition = { readonly from: readonly State[]; readonly during: State; readonly to: State };

const BEFORE_AN_END: readonly State[] = [
  'preparing',
  'prepared',
  'starting',
  'started',
  'suspending',
  'suspended',
  'resuming',
  'repairing',
  'failed',
];

/** Each verb that fails leads to `failed`. The `start` of storage that has started asks for its proof. */
const TRANSITIONS: Readonly<Record<ActionVerb, Transition>> = {
  prepare: { from: ['stopped'], during: 'preparing', to: 'prepared' },
  start: { from: ['stopped', 'prepared', 'started'], during: 'starting', to: 'started' },
  suspend: { from: ['started', 'resuming', 'repairing'], during: 'suspending', to: 'suspended' },
  resume: { from: ['suspended'], during: 'resuming', to: 'started' },
  repair: { from: ['started'], during: 'repairing', to: 'started' },
  stop: { from: BEFORE_AN_END, during: 'stopping', to: 'stopped' },
  kill: { from: [...BEFORE_AN_END, 'stopping'], during: 'killing', to: 'stopped' },
};

type Facts = {
  state: State;
  /** Of the start or stop that is under way. `held`: it waits for the lease, and a start is frozen. */
  hold: 'never' | 'held' | 'released';
  /** The agent has frozen the action that is held. */
  isHeldFrozen: boolean;
  /** Its last freeze has left something active that is not a process. */
  staysActive: boolean;
  /** The last progress of the action that is under way. Null: it has reported none. */
  progress: string | null;
  /** How the last action has failed. Null: it has not. */
  code: string | null;
  /** It is prepared, or needs no preparation. */
  isPrepared: boolean;
  /** An agent has acted on it. So something half-made may be left, even if it counts as stopped. */
  wasTouched: boolean;
  /** Its stop has failed, or a kill has begun. Until it is made again, only a kill ends it. */
  isForced: boolean;
  /** Kills in a row that have failed. */
  failedKills: number;
  /** It has failed or was killed, and has not started since. So its data may be half-written. */
  isUnclean: boolean;
  /** An earlier daemon has started the instance that runs, or that has ended uncleanly. */
  predatesDaemon: boolean;
};

export class Action {
  private readonly kind: ResourceClass;
  private readonly own: Facts;

  constructor(kind: ResourceClass) {
    this.kind = kind;
    this.own = {
      state: 'stopped',
      hold: 'never',
      isHeldFrozen: false,
      staysActive: false,
      progress: null,
      code: null,
      isPrepared: !this.needsPreparation,
      wasTouched: false,
      isForced: false,
      failedKills: 0,
      isUnclean: false,
      predatesDaemon: false,
    };
  }

  get facts(): Readonly<Facts> {
    return this.own;
  }

  is(...states: readonly State[]): boolean {
    return states.includes(this.own.state);
  }

  /** False: an answer to this verb is late. */
  awaits(verb: ActionVerb): boolean {
    return this.is(TRANSITIONS[verb].during);
  }

  /** It has outlived its kills, and is beyond our reach. */
  get isGivenUp(): boolean {
    return this.own.failedKills >= MAX_KILLS;
  }

  /** Nothing waits for its end any more. */
  get isOver(): boolean {
    return this.is('stopped') || this.isGivenUp;
  }

  /** An application of an earlier daemon has failed. The cause may be a lost write that this daemon cannot see (P3). */
  get isInDoubt(): boolean {
    return this.kind === 'application' && this.own.predatesDaemon && this.own.isUnclean;
  }

  begin(verb: ActionVerb): void {
    const { own } = this;
    const { from, during } = TRANSITIONS[verb];
    assert(from.includes(own.state), `a resource that is ${own.state} cannot ${verb}`);
    own.state = during;
    own.progress = null;
    own.hold = 'never';
    own.isHeldFrozen = false;
    own.wasTouched = true;
    own.isForced = verb === 'kill';
    own.isUnclean ||= own.isForced;
  }

  succeed(verb: ActionVerb, end: Pick<ActionEnd, 'byForce' | 'staysActive'> = {}): void {
    const { own } = this;
    const { byForce = false, staysActive = false } = end;
    this.answer(verb, TRANSITIONS[verb].to, null);
    own.staysActive = staysActive;
    if (verb === 'prepare') own.isPrepared = true;
    if (verb === 'start') own.isUnclean = false;
    if (own.state !== 'stopped') return;
    own.isPrepared = !this.needsPreparation;
    own.hold = 'never';
    own.failedKills = 0;
    own.isUnclean ||= byForce;
    own.predatesDaemon &&= own.isUnclean;
  }

  fail(verb: ActionVerb, code: string): void {
    const { own } = this;
    this.answer(verb, 'failed', code);
    own.hold = 'never';
    own.isForced = verb === 'stop' || verb === 'kill';
    own.isUnclean ||= this.kind !== 'address';
    if (verb === 'kill') own.failedKills += 1;
  }

  noteProgress(progress: string): void {
    this.own.progress = progress;
  }

  /** A monitor has found it broken. */
  noteBroken(): void {
    this.own.isUnclean ||= this.kind === 'application';
  }

  /** The repair that follows clears the code. */
  noteRepairCause(code: string): void {
    this.own.code = code;
  }

  /** Returns whether that is news. */
  setHeld(isHeld: boolean): boolean {
    if ((this.own.hold === 'held') === isHeld) return false;
    this.own.hold = isHeld ? 'held' : 'released';
    this.own.isHeldFrozen = false;
    return true;
  }

  /** An answer that comes after the release is late. */
  noteFrozen({ staysActive }: Pick<ActionEnd, 'staysActive'>): void {
    if (this.own.hold !== 'held') return;
    this.own.isHeldFrozen = true;
    this.own.staysActive = staysActive === true;
  }

  /** started -> suspended: its start or adoption has ended, and its processes may be frozen. */
  assumeFrozen(): void {
    assert(this.is('started'), `a resource that is ${this.own.state} is not frozen`);
    this.own.state = 'suspended';
    this.own.hold = 'never';
  }

  /** stopped -> failed, if something half-made may be left. A kill then covers it. */
  doubtStop(): void {
    if (this.is('stopped') && this.own.wasTouched) this.own.state = 'failed';
  }

  /** Only a kill may end it. */
  force(): void {
    this.own.isForced = true;
  }

  /** Nothing waits for its end any more, as if all its kills had failed. */
  giveUp(): void {
    this.own.failedKills = MAX_KILLS;
  }

  /** An earlier daemon has started it, so it needs no preparation. */
  inherit(): void {
    assert(!this.own.wasTouched, 'only a new resource is inherited');
    this.own.isPrepared = true;
    this.own.wasTouched = true;
    this.own.predatesDaemon = true;
  }

  /** It takes the place of an application that is in doubt, and may read the same data. */
  inheritDoubt(): void {
    this.own.predatesDaemon = true;
    this.own.isUnclean = true;
  }

  /** What happens to it from now on says nothing about the time before this daemon. */
  forgetEarlierDaemon(): void {
    this.own.predatesDaemon = false;
  }

  private answer(verb: ActionVerb, state: State, code: string | null): void {
    assert(this.awaits(verb), `a resource that is ${this.own.state} awaits no ${verb}`);
    this.own.state = state;
    this.own.progress = null;
    this.own.code = code;
  }

  private get needsPreparation(): boolean {
    return this.kind === 'address' || this.kind === 'application';
  }
}
