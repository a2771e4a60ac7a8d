/**
 * Who lives: the failure detector with its hands. Sends heartbeats, feeds what arrives to the pure
 * detector, probes and resets links when it asks, and tells the driver what changed.
 */
import { FEATURE_LEVEL } from '../../cluster/level.ts';
import type { NodeConfig } from '../../config/types.ts';
import {
  type DetectorEffect,
  type DetectorEvent,
  FailureDetector,
} from '../../failure-detection/detector.ts';
import { GroupStatusSender } from '../../failure-detection/group-status.ts';
import type { Heartbeat, LinkState, LocalGroup } from '../../failure-detection/heartbeat.ts';
import { type View, withSelf } from '../../failure-detection/view.ts';
import { WITHDRAWN } from '../../lib/clock.ts';
import type { Interconnect, Millis, NodeId } from '../../lib/ids.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import type { NodeEvent } from '../node-event.ts';
import type { Verified } from '../owner/fitness.ts';
import type { World } from '../world.ts';
import { HeartbeatSender } from './heartbeat-sender.ts';

export type DetectionOptions = {
  readonly config: NodeConfig;
  readonly world: World;
  readonly incarnation: number;
  readonly peers: () => readonly NodeId[];
  readonly post: (event: NodeEvent) => void;
  /** Nobody is offered a group before this life knows what an earlier one was given. */
  readonly mayOffer: () => boolean;
  /** Why this node can take no group at all, also where it reaches every disk; null: it can. */
  readonly hindrance: () => ProblemCode | null;
  readonly groups: () => readonly LocalGroup[];
  readonly linkChanged: (node: NodeId, over: Interconnect, state: LinkState) => void;
  readonly nodeChanged: (effect: DetectorEffect & { readonly kind: 'node-changed' }) => void;
  /** What a peer says of its groups is new, or nobody hears a dead node any more. */
  readonly newsOfPeer: () => void;
  readonly leasesAreVoid: () => void;
};

export class Detection {
  readonly #options: DetectionOptions;
  readonly #detector: FailureDetector;
  readonly #heart: HeartbeatSender;
  readonly #teller = new GroupStatusSender();
  #fitness: readonly Verified[] = [];
  #deadlineMs: Millis = 0;
  #lateMs: Millis = 0;
  #lateUntilMs: Millis = 0;

  constructor(options: DetectionOptions) {
    const { config, world } = options;
    const { heartbeatMs, detectionMs } = config.times;
    const { node: self, interconnects } = config;
    this.#options = options;
    const now = world.clock.now();
    this.#detector = new FailureDetector({ self, interconnects, heartbeatMs, detectionMs }, now);
    this.#heart = new HeartbeatSender({
      mesh: world.mesh,
      random: world.random,
      interconnects,
      heartbeatMs,
      peers: options.peers,
      compose: (sequence, forAll, at) => this.#short(this.#heartbeat(sequence, at), forAll, at),
    });
  }

  get nextDeadlineMs(): Millis {
    return Math.min(this.#deadlineMs, this.#heart.nextDeadlineMs);
  }

  /** Whether `due` would send a heartbeat now. */
  beats(now: Millis): boolean {
    return now >= this.#heart.nextDeadlineMs;
  }

  /** Says that this node lives, when it is time; believes and decides nothing. */
  beat(now: Millis): void {
    this.#heart.due(now);
  }

  due(now: Millis): void {
    this.beat(now);
    if (now >= this.#deadlineMs) this.step({ kind: 'deadline' }, now);
  }

  view(now: Millis): View {
    return this.#detector.view(now);
  }

  /** The view of whoever chooses among all nodes: this one is in it, as its heartbeat describes it. */
  viewWithSelf(now: Millis): View {
    return withSelf(this.view(now), this.#heartbeat(0, now));
  }

  fitness(): readonly Verified[] {
    return this.#fitness;
  }

  verified(fitness: readonly Verified[]): void {
    this.#fitness = fitness;
  }

  wokeLate(byMs: Millis, now: Millis): void {
    this.#lateMs = byMs;
    this.#lateUntilMs = now + this.#options.config.times.detectionMs;
    this.step({ kind: 'woke-late', byMs }, now);
  }

  step(event: DetectorEvent, now: Millis): void {
    const { effects, nextDeadlineMs } = this.#detector.step(event, now);
    this.#deadlineMs = nextDeadlineMs;
    for (const effect of effects) this.#perform(effect);
    if (event.kind === 'link' && event.state === 'open') {
      this.#teller.again();
      this.#heart.greet(event.node, event.over, now);
    }
  }

  #perform(effect: DetectorEffect): void {
    const { world } = this.#options;
    switch (effect.kind) {
      case 'link-changed':
        this.#options.linkChanged(effect.node, effect.over, effect.state);
        break;
      case 'node-changed':
        this.#options.nodeChanged(effect);
        break;
      case 'unheard':
      case 'said':
        this.#options.newsOfPeer();
        break;
      case 'reset-link':
        world.mesh.reset(effect.node, effect.over);
        break;
      case 'probe':
        this.#probe(effect.node, effect.over);
        break;
      case 'paused':
        world.logger.warn('this machine was paused', { byMs: Math.round(effect.byMs) });
        this.#options.leasesAreVoid();
        break;
      case 'alone':
        world.logger.warn('the connections to all peers were lost');
        this.#options.leasesAreVoid();
        break;
    }
  }

  #probe(node: NodeId, over: Interconnect): void {
    const { clock, mesh } = this.#options.world;
    const limit = new AbortController();
    const { detectionMs } = this.#options.config.times;
    const withdraw = clock.alarm(detectionMs, () => limit.abort(WITHDRAWN));
    mesh
      .probe(node, over, limit.signal)
      .catch(() => 'silent' as const)
      .then((result) => {
        withdraw();
        this.#options.post({ kind: 'probe-done', node, over, result });
      });
  }

  /** Says of the groups what peers do not know yet. */
  #short(whole: Heartbeat, forAll: boolean, now: Millis): Heartbeat {
    return { ...whole, ...(forAll ? this.#teller.next(whole, now) : this.#teller.nothing()) };
  }

  #heartbeat(sequence: number, now: Millis): Heartbeat {
    const { config, incarnation, mayOffer, groups } = this.#options;
    const fitness = mayOffer() ? this.#fitness : [];
    const hindrance = this.#options.hindrance();
    return {
      from: config.node,
      incarnation,
      sequence,
      sentMs: now,
      hears: this.#detector.hears(),
      lateMs: now < this.#lateUntilMs ? this.#lateMs : 0,
      fitness: fitness.map(({ group, fit, code, atMs }) => ({
        group,
        fit: fit && hindrance === null,
        code: code ?? hindrance,
        ageMs: now - atMs,
      })),
      groups: groups(),
      level: FEATURE_LEVEL,
    };
  }
}
