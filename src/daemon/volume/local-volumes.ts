/**
 * Makes the mounts of this node follow the committed state. It creates a `Membership` for each epoch that the log gives
 * this node. For each other volume it checks at intervals whether it could join, and commits the answer as an offer.
 *
 * A new daemon touches no mount before its replica is current. Until then, the guardian keeps the old deadlines.
 */

import { uniqueNameOf } from '../../cluster/identity.ts';
import { resolveParameters } from '../../cluster/parameters.ts';
import { allowsNode, policyOf } from '../../cluster/policy.ts';
import { lookup, memberOf } from '../../cluster/queries.ts';
import type { VolumeState } from '../../cluster/state.ts';
import {
  allVolumes,
  groupsOn,
  membershipOf,
  unwantedOn,
  volumeOf,
} from '../../cluster/volume-queries.ts';
import type { Epoch, Millis } from '../../lib/ids.ts';
import { missingRoute } from '../../volume/lock-routes.ts';
import type { Failure } from '../../volume/member-run.ts';
import type { Mount } from '../../volume/port.ts';
import { Part } from '../context.ts';
import { type Effect, report } from '../effects.ts';
import type { NodeEvent, OfKind, VolumeEvent } from '../events.ts';
import { Membership, type MembershipEvent } from './membership.ts';

type LocalVolumesEvent =
  | VolumeEvent
  | OfKind<NodeEvent, 'turn-ended' | 'leave' | 'restart'>
  | OfKind<Effect, 'applied' | 'restore' | 'group-ended' | 'lease-renewed' | 'lease-changed'>
  | { readonly kind: 'caught-up' | 'heartbeat-due' };

/** What this daemon remembers of a volume between two memberships. */
type Candidacy = {
  /** An epoch runs once. */
  lastEpoch: Epoch;
  /** The last epoch whose mount this daemon has detached. Without a majority, the log still lists it. */
  detachedEpoch: Epoch;
  /** The revision that is being checked. */
  checking: number | null;
  nextCheckMs: Millis;
  backOffMs: Millis;
};

/** Each join stops the other members for a moment. So a node that keeps failing waits longer and longer. */
const FIRST_BACK_OFF_MS: Millis = 500;
const LONGEST_BACK_OFF_MS: Millis = 60_000;

export class LocalVolumes extends Part<
  'config' | 'incarnation' | 'replica' | 'members' | 'detection' | 'lease' | 'groups' | 'preflight'
> {
  private readonly memberships = new Map<string, Membership>();
  private readonly candidacies = new Map<string, Candidacy>();
  /** Epochs up to this one belong to earlier daemons. Null until `caught-up`. */
  private lastEpochAtStart: Epoch | null = null;
  private isLeaving = false;
  private restartWithinMs: Millis | null = null;
  private hasNews = false;

  step(event: LocalVolumesEvent, now: Millis): readonly Effect[] {
    switch (event.kind) {
      case 'turn-ended':
        return this.hasNews || this.node.members.isRemoved ? this.reconcile(now) : [];
      case 'heartbeat-due':
        return [...this.tellAll({ kind: event.kind }, now), ...this.checkDue(now)];
      case 'lease-renewed':
        return this.tellAll(event, now);
      case 'lease-changed':
        return event.subjects.flatMap(([name]) => this.tell(name, event, now));
      case 'volume-checked':
        return this.checked(event, now);
      case 'volume-done':
      case 'volume-registered':
      case 'volume-notice': {
        const name = event.volume;
        if (this.membership(name)?.run.epoch !== event.epoch) return [];
        const effects = this.tell(name, event, now);
        return 'failure' in event && event.failure?.code === 'VOLUME_NEEDS_RESET'
          ? [...effects, ...this.offer(name, event.failure, now)]
          : effects;
      }
      default:
        if (event.kind === 'caught-up') this.lastEpochAtStart = this.node.replica.state.lastEpoch;
        if (event.kind === 'restart') this.restartWithinMs = event.withinMs;
        this.isLeaving ||= event.kind === 'restart' || event.kind === 'leave';
        this.hasNews = true;
        return [];
    }
  }

  membership(volume: string): Pick<Membership, 'run' | 'hasLease' | 'isSettled'> | undefined {
    return this.memberships.get(volume);
  }

  get mountsAny(): boolean {
    return this.memberships.values().some(({ run }) => run.phase === 'member');
  }

  /** False also while a new daemon does not know yet. */
  hasLost(volume: string): boolean {
    return (
      this.lastEpochAtStart !== null && (this.membership(volume)?.run.hasEnded ?? !this.hasNews)
    );
  }

  isDetached(volume: string, epoch: Epoch): boolean {
    return this.candidacies.get(volume)?.detachedEpoch === epoch;
  }

  /** The last check of the volume's disk got no answer in time. */
  isSlow(volume: string): boolean {
    return this.memberships.get(volume)?.isSlow === true;
  }

  isReadyForRestart(now: Millis): boolean {
    const withinMs = this.restartWithinMs ?? Infinity;
    return [...this.memberships.values()].every((membership) =>
      membership.isReadyForRestart(withinMs, now),
    );
  }

  /** A graceful unmount is under way that needs no majority any more. */
  get isUnmounting(): boolean {
    return [...this.memberships.values()].some(
      ({ run }) => run.isUnmounting || run.phase === 'left',
    );
  }

  /**
   * No volume needs this daemon any more. The members that stay may need its vote until they have recovered, and those
   * that stop too need it until they have unmounted.
   */
  get idle(): boolean {
    if (this.restartWithinMs !== null || this.node.members.isRemoved) return true;
    const { config, replica } = this.node;
    const isNeeded = ({ members, gone }: VolumeState): boolean =>
      members.some(({ wantsToLeave }) => wantsToLeave) ||
      (members.length > 0 && [...members, ...gone].some(({ node }) => node === config.node));
    return !this.isUnmounting && !allVolumes(replica.state).some(isNeeded);
  }

  private reconcile(now: Millis): readonly Effect[] {
    const { replica, groups } = this.node;
    this.hasNews = false;
    const begun = allVolumes(replica.state).flatMap((volume) => this.begin(volume, now));
    const names = [...this.memberships.keys()];
    const mustLeave = this.isLeaving && this.restartWithinMs === null;
    const followed = names.flatMap((name) => {
      const hasGroup = groupsOn(replica.state, name).some(({ definition }) =>
        groups.owned(definition.group),
      );
      return this.tell(name, { kind: 'follow', local: { mustLeave, hasGroup } }, now);
    });
    return [...begun, ...followed];
  }

  private begin(volume: VolumeState, now: Millis): readonly Effect[] {
    const name = volume.definition.volume;
    const candidacy = this.candidacy(name);
    const epoch = membershipOf(volume, this.node.config.node)?.epoch ?? 0;
    if (
      this.lastEpochAtStart === null ||
      epoch <= candidacy.lastEpoch ||
      this.memberships.has(name)
    )
      return [];
    candidacy.lastEpoch = epoch;
    const phase = epoch > this.lastEpochAtStart ? 'joining' : 'adopting';
    this.memberships.set(name, new Membership(this.node, this.mountOf(volume, epoch), phase));
    // The offer may be older than the hindrance.
    const hindrance = phase === 'joining' ? this.hindrance(name) : null;
    if (hindrance === null) return [];
    return this.tell(
      name,
      { kind: 'volume-notice', volume: name, epoch, notice: { kind: 'broken', ...hindrance } },
      now,
    );
  }

  private checkDue(now: Millis): readonly Effect[] {
    const { config, replica } = this.node;
    if (this.lastEpochAtStart === null || this.isLeaving) return [];
    return allVolumes(replica.state).flatMap((volume): Effect[] => {
      const candidacy = this.candidacy(volume.definition.volume);
      if (now < candidacy.nextCheckMs || candidacy.checking !== null || !this.isOutside(volume))
        return [];
      // The first check also finds a mount that is left over.
      if (candidacy.nextCheckMs > 0 && unwantedOn(replica.state, volume, config.node) !== null)
        return [];
      candidacy.checking = volume.revision;
      return [{ kind: 'volume-call', mount: this.mountOf(volume, 0), call: { verb: 'check' } }];
    });
  }

  private checked(
    { volume: name, failure, initiators = [] }: OfKind<VolumeEvent, 'volume-checked'>,
    now: Millis,
  ): readonly Effect[] {
    const { config, replica } = this.node;
    const { node } = config;
    const volume = volumeOf(replica.state, name);
    const candidacy = this.candidacy(name);
    const revision = candidacy.checking;
    const deadlineMs = now + config.timeouts.preflightIntervalMs;
    candidacy.checking = null;
    candidacy.nextCheckMs = Math.max(candidacy.nextCheckMs, deadlineMs);
    if (volume?.revision !== revision || !this.isOutside(volume)) return [];
    if (failure?.code === 'VOLUME_LEFT_OVER')
      this.memberships.set(name, new Membership(this.node, this.mountOf(volume, 0), 'expelled'));
    // The leader compares the committed names before it lets a node join.
    if (
      initiators.length > 0 &&
      initiators.join() !== memberOf(replica.state, node)?.initiators?.join()
    )
      return [report({ kind: 'set-initiators', node, initiators }, deadlineMs)];
    const obstacle =
      failure ??
      this.hindrance(name) ??
      missingRoute(this.node.detection.view(now, []), volume.members);
    return this.offer(name, obstacle, now);
  }

  /** Commits what keeps this node from joining, unless the log has that already. */
  private offer(name: string, obstacle: Failure | null, now: Millis): readonly Effect[] {
    const { config, replica, incarnation } = this.node;
    const { node } = config;
    const { code, detail } = obstacle ?? { code: null, detail: '' };
    const volume = volumeOf(replica.state, name);
    if (volume === null) return [];
    const known = lookup(volume.offers, node);
    if (known?.code === code && known.incarnation === incarnation) return [];
    const offer = { volume: name, revision: volume.revision, node, incarnation, code, detail };
    return [report({ kind: 'offer-mount', ...offer }, now + config.timeouts.preflightIntervalMs)];
  }

  /** What keeps this node from joining, apart from its kernel and the disk. */
  private hindrance(volume: string): Failure | null {
    const { config, replica, groups, preflight } = this.node;
    if (this.isLeaving) return { code: 'NODE_LEAVING', detail: 'its daemon ends' };
    for (const [name, { run }] of this.memberships) {
      if (run.phase === 'expelled')
        return { code: 'VOLUME_EXPELLED', detail: `it still holds volume ${name}` };
    }
    // P2: a process of a former owner must not find the volume mounted again.
    for (const { definition, epoch } of groupsOn(replica.state, volume)) {
      const { group } = definition;
      const [verdict] = preflight.verdicts([group]);
      const isUnknown =
        verdict === undefined && epoch > 0 && allowsNode(policyOf(definition), config.node);
      const isHeld = verdict?.code === 'RESOURCE_HELD' || verdict?.code === 'UNIT_STRAY';
      if (isUnknown || isHeld || groups.owned(group) !== undefined)
        return { code: 'RESOURCE_HELD', detail: `a part of group ${group} may still run there` };
    }
    return null;
  }

  private isOutside(volume: VolumeState): boolean {
    return (
      !this.memberships.has(volume.definition.volume) &&
      membershipOf(volume, this.node.config.node) === null
    );
  }

  private mountOf({ definition, lockspaceId }: VolumeState, epoch: Epoch): Mount {
    const { clusterId, node } = this.node.config;
    const nodeNumber = memberOf(this.node.replica.state, node)?.member.number ?? 0;
    const disk = resolveParameters(definition.disk, node);
    const cluster = { clusterId, uniqueName: uniqueNameOf(this.node.replica.state) };
    return {
      ...cluster,
      definition: { ...definition, disk },
      lockspaceId,
      node,
      nodeNumber,
      epoch,
    };
  }

  private candidacy(volume: string): Candidacy {
    return this.candidacies.getOrInsertComputed(volume, () => ({
      lastEpoch: 0,
      detachedEpoch: 0,
      checking: null,
      nextCheckMs: 0,
      backOffMs: 0,
    }));
  }

  private tellAll(event: MembershipEvent, now: Millis): readonly Effect[] {
    return [...this.memberships.keys()].flatMap((name) => this.tell(name, event, now));
  }

  private tell(name: string, event: MembershipEvent, now: Millis): readonly Effect[] {
    const membership = this.memberships.get(name);
    if (membership === undefined) return [];
    const effects = membership.step(event, now);
    const candidacy = this.candidacy(name);
    if (membership.run.isDetached) candidacy.detachedEpoch = membership.run.epoch;
    if (membership.run.clearing !== 'done') return effects;
    this.memberships.delete(name);
    this.hasNews = true;
    const failedSoon =
      membership.run.phase === 'expelled' && now < candidacy.nextCheckMs + LONGEST_BACK_OFF_MS;
    candidacy.backOffMs = failedSoon
      ? Math.min(2 * candidacy.backOffMs || FIRST_BACK_OFF_MS, LONGEST_BACK_OFF_MS)
      : 0;
    candidacy.nextCheckMs = now + candidacy.backOffMs;
    return effects;
  }
}
