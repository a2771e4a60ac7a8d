/**
 * The configuration in force: the node's file, with the committed times and interconnects in place of the file's.
 *
 * Times that are too short for an election could never be corrected, because a correction needs a leader.
 * So a node that finds no lasting leader uses the timeouts of its file for a while, where those are longer.
 */
import { interconnectsOf } from '../../cluster/definition.ts';
import { differingTimes, longerTimeouts, type Times, type Timing } from '../../cluster/timing.ts';
import type { Millis } from '../../lib/ids.ts';
import type { DriverConfig, NodeContext } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

type SettingsEvent =
  | OfKind<NodeEvent, 'start' | 'deadline'>
  | OfKind<Effect, 'applied' | 'restore' | 'admit'>;

/** A leader that lasts less long may not get a correction committed. */
const LASTING_MS = 1_000;
const LEADERLESS_MS = 5_000;
/** Long enough for the new leader, or for an operator, to commit longer times. */
const PATIENT_MS = 60_000;

export class Settings {
  config: DriverConfig;
  private readonly node: NodeContext;
  private readonly fileTimes: Times;
  private led = { term: 0, sinceMs: 0 };
  private leaderKnownMs: Millis;
  private patientUntilMs: Millis = -Infinity;
  /** The inputs from which `config.times` was computed. */
  private timing: Timing | null = null;
  private isPatient = false;

  constructor(node: NodeContext, file: DriverConfig, now: Millis) {
    this.node = node;
    this.config = file;
    this.fileTimes = file.times;
    this.leaderKnownMs = now;
  }

  step(event: SettingsEvent, now: Millis): readonly Effect[] {
    if (event.kind !== 'admit') return this.followTimes(now);
    const self = event.members.find(({ node }) => node === this.config.node);
    if (self !== undefined) {
      this.config = {
        ...this.config,
        interconnects: interconnectsOf(self, this.config.interconnects),
      };
    }
    return [];
  }

  private followTimes(now: Millis): readonly Effect[] {
    const { timing } = this.node.replica.state;
    const { leader, term } = this.node.raft;
    if (leader === null || term !== this.led.term) this.led = { term, sinceMs: now };
    if (now - this.led.sinceMs > LASTING_MS) this.leaderKnownMs = now;
    if (now - this.leaderKnownMs > LEADERLESS_MS) this.patientUntilMs = now + PATIENT_MS;
    const isPatient = now < this.patientUntilMs;
    if (timing === null || (timing === this.timing && isPatient === this.isPatient)) return [];
    const isSameLimit =
      timing.longestLeaseMs === (this.timing?.longestLeaseMs ?? this.fileTimes.leaseMs);
    this.timing = timing;
    this.isPatient = isPatient;
    const { inForce } = timing;
    const times = isPatient ? { ...inForce, ...longerTimeouts(inForce, this.fileTimes) } : inForce;
    if (isSameLimit && differingTimes(times, this.config.times).length === 0) return [];
    this.config = { ...this.config, times };
    return [{ kind: 'times', times }];
  }
}
