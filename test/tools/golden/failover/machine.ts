/**
 * One node of a scenario, as far as its heartbeats tell of it: what it knows to be committed, what it
 * runs, which groups it could take. It does what was committed, unless the scenario says otherwise.
 *
 * The failure detector is the product's own; it sees what `wire.ts` lets through.
 */

import { FEATURE_LEVEL } from '../../../../src/cluster/level.ts';
import { type ClusterState, emptyState } from '../../../../src/cluster/state.ts';
import {
  type DetectorEffect,
  type DetectorEvent,
  FailureDetector,
} from '../../../../src/detector/detector.ts';
import type { Heartbeat, LocalGroup, Preflight } from '../../../../src/detector/heartbeat.ts';
import type { View } from '../../../../src/detector/view.ts';
import type { Epoch, GroupId, Interconnect, Millis, NodeId } from '../../../../src/lib/ids.ts';
import { SCENARIO_TIMEOUTS } from '../timeouts.ts';

export const TIMEOUTS = SCENARIO_TIMEOUTS;
export const INTERCONNECTS: readonly Interconnect[] = ['net-a', 'net-b'];

/** - `gone`: no power, or frozen: nothing answers. - `refusing`: the host runs, the daemon does not. */
export type Power = 'up' | 'gone' | 'refusing';

/** What a node says of one group, other than that it is eligible; `atMs`: when it was verified. */
export type Said =
  | { readonly kind: 'ineligible'; readonly code: string }
  | { readonly kind: 'hung'; readonly atMs: Millis }
  | { readonly kind: 'silent' };

type Verified = Omit<Preflight, 'ageMs'> & { readonly atMs: Millis };

export class Machine {
  readonly node: NodeId;
  power: Power = 'up';
  incarnation = 1;
  level: number = FEATURE_LEVEL;
  /** What it has heard of the committed state. */
  known: ClusterState = emptyState;
  /** Everything up to this epoch was given to an earlier life of the daemon. */
  earlierLife: Epoch = 0;
  readonly said = new Map<GroupId, Said>();
  /** Null: it says nothing of the group, whatever is committed. */
  readonly runs = new Map<GroupId, Omit<LocalGroup, 'group'> | null>();
  #detector: FailureDetector | null = null;
  #sequence = 0;
  #verified: readonly Verified[] = [];
  /** By group, as `changedReports` last saw them. */
  readonly #reports = new Map<GroupId, string>();
  nextDeadlineMs: Millis = Number.POSITIVE_INFINITY;

  constructor(node: NodeId) {
    this.node = node;
  }

  /** A daemon begins to watch the others. */
  begin(now: Millis): void {
    this.#detector = new FailureDetector(
      {
        self: this.node,
        interconnects: INTERCONNECTS,
        heartbeatMs: TIMEOUTS.heartbeatMs,
        silenceMs: TIMEOUTS.silenceMs,
      },
      now,
    );
    this.nextDeadlineMs = Number.POSITIVE_INFINITY;
  }

  detect(event: DetectorEvent, now: Millis): readonly DetectorEffect[] {
    if (this.#detector === null) return [];
    const { effects, nextDeadlineMs } = this.#detector.step(event, now);
    this.nextDeadlineMs = nextDeadlineMs;
    return effects;
  }

  hearsAlive(node: NodeId): boolean {
    return this.#detector?.isAlive(node) ?? false;
  }

  view(now: Millis, only?: readonly GroupId[]): View {
    return this.#detector?.view(now, only) ?? { self: this.node, nodes: {}, hears: [] };
  }

  /** As the newest one said it, with what it runs and hears now. */
  heartbeat(now: Millis): Heartbeat {
    return {
      from: this.node,
      incarnation: this.incarnation,
      sequence: this.#sequence,
      sentMs: now,
      hears: this.#detector?.hears() ?? [],
      lateMs: 0,
      preflight: this.#verified.map(({ atMs, ...preflight }) => ({
        ...preflight,
        ageMs: now - atMs,
      })),
      groups: this.groups(),
      level: this.level,
    };
  }

  /** A new one: it has looked again which groups it could take. */
  beat(now: Millis): Heartbeat {
    this.#sequence += 1;
    this.#verified = this.#verify(now);
    return this.heartbeat(now);
  }

  /** What it runs: what is committed, when it was given to this life; or what the scenario says. */
  groups(): readonly LocalGroup[] {
    return Object.values(this.known.groups).flatMap(({ definition, owner, phase, epoch }) => {
      const { group } = definition;
      const other = this.runs.get(group);
      if (other !== undefined) return other === null ? [] : [{ group, ...other }];
      if (owner !== this.node || epoch <= this.earlierLife || phase === 'unowned') return [];
      const doing = {
        'taking-over': 'starting',
        serving: 'serving',
        releasing: 'stopping',
      } as const;
      return [{ group, epoch, state: doing[phase] }];
    });
  }

  /** The groups of which it says something else than at the last call. */
  changedReports(): readonly GroupId[] {
    const running = this.groups();
    return Object.keys(this.known.groups).filter((name) => {
      const local = running.find(({ group }) => group === name);
      const verified = this.#verified.find(({ group }) => group === name);
      const report = JSON.stringify([local, verified?.eligible, verified?.code]);
      const before = this.#reports.get(name);
      this.#reports.set(name, report);
      return report !== before;
    });
  }

  /** As the product does: groups that run here are not asked, the others once each interval. */
  #verify(now: Millis): readonly Verified[] {
    const running = this.groups().filter(({ state }) => state !== 'stopped');
    return Object.keys(this.known.groups).flatMap((group): Verified[] => {
      const report = this.said.get(group);
      const runs = running.some((local) => local.group === group);
      if (runs || report?.kind === 'silent') return [];
      if (report?.kind === 'hung')
        return [{ group, eligible: true, code: null, atMs: report.atMs }];
      const atMs = now - (now % TIMEOUTS.preflightIntervalMs);
      return [{ group, eligible: report === undefined, code: report?.code ?? null, atMs }];
    });
  }
}
