/**
 * One membership of this node in a volume. After each event, the run compares what it has done with the committed
 * generation, and makes the next call of the port. So it needs no order of events, and may skip generations.
 *
 *   joining | adopting -> member -> left | expelled
 *
 * It has no clock. `daemon/volume/membership.ts` adds the lease and all that repeats.
 */
import type { MemberReport } from '../cluster/command.ts';
import type { VolumeMember, VolumeState } from '../cluster/state.ts';
import type { Epoch } from '../lib/ids.ts';
import type { Generation, Notice, Peer, Warning } from './port.ts';

export type Failure = { readonly code: string; readonly detail: string };

type GenerationVerb = 'join' | 'stop' | 'fence' | 'start' | 'unblock' | 'defend';

export type RunCall =
  | { readonly verb: GenerationVerb; readonly generation: Generation }
  | { readonly verb: 'adopt' | 'unmount' }
  | { readonly verb: 'clear'; readonly isFenced: boolean };

type Done = {
  readonly kind: 'done';
  readonly verb: RunCall['verb'];
  readonly failure: Failure | null;
  readonly isStopped?: boolean;
  readonly warning?: Warning;
};

export type MemberEvent =
  | Done
  | Notice
  /** The facts may have changed. */
  | { readonly kind: 'look' }
  /** It is time for the defence, or for another `clear`. */
  | { readonly kind: 'interval' }
  /** The effect `suspend` is complete. */
  | { readonly kind: 'suspended' };

export type MemberFacts = {
  /** Null: the volume is deleted, or this node is removed from the cluster. */
  readonly volume: VolumeState | null;
  readonly hasLease: boolean;
  /** The daemon ends. */
  readonly mustLeave: boolean;
  /** A group of this node still uses the mount. */
  readonly hasGroup: boolean;
};

export type MemberEffect =
  | { readonly kind: 'call'; readonly call: RunCall }
  | { readonly kind: 'report'; readonly report: MemberReport }
  /** The lease ends for good. */
  | { readonly kind: 'suspend' };

export class MemberRun {
  readonly epoch: Epoch;
  phase: 'joining' | 'adopting' | 'member' | 'left' | 'expelled';
  /** `due`: no attempt is under way, and none has failed in this interval. */
  clearing: 'due' | 'begun' | 'failed' | 'done' = 'due';
  /** A graceful unmount has passed the point from which no daemon can adopt the mount. */
  isDetached = false;
  /** A call is under way that the next one must wait for. */
  private isBusy = false;
  private isDefending = false;
  /**
   * `retracted`: this run has taken back the request of an earlier daemon.
   * `refused`: a user of the mount has outlasted the unmount, and the order still stands in the log.
   */
  private leaving: 'no' | 'retracted' | 'asked' | 'unmounting' | 'refused' = 'no';
  /** The kernel may have been a running member, also under an earlier daemon. */
  private wasStarted: boolean;
  /** The generation in which each verb was called last. */
  private readonly called = { stop: 0, fence: 0, start: 0, unblock: 0 };
  private readonly effects: MemberEffect[] = [];

  /** Only the daemon that saw an epoch begin may join with it. `expelled` clears a mount that is left over. */
  constructor(epoch: Epoch, phase: 'joining' | 'adopting' | 'expelled') {
    this.epoch = epoch;
    this.phase = phase;
    this.wasStarted = phase === 'expelled';
  }

  step(event: MemberEvent, facts: MemberFacts): readonly MemberEffect[] {
    const { volume } = facts;
    const self = volume?.members.find(({ epoch }) => epoch === this.epoch);
    this.wasStarted ||=
      this.phase === 'adopting' && self !== undefined && self.status !== 'joining';
    if (self?.failure !== null) this.end(null);
    this.take(event, volume);
    if (this.hasEnded) this.clear(volume, self);
    else if (volume !== null && self !== undefined) {
      if (!this.isBusy) this.follow(volume, self, facts);
      if (this.phase === 'member') this.leave(volume, self, facts);
    }
    return this.effects.splice(0);
  }

  get hasEnded(): boolean {
    return this.phase === 'left' || this.phase === 'expelled';
  }

  get isUnmounting(): boolean {
    return this.leaving === 'unmounting' && !this.hasEnded;
  }

  private take(event: MemberEvent, volume: VolumeState | null): void {
    switch (event.kind) {
      case 'done':
        this.done(event, volume);
        break;
      case 'recovered':
        this.called.unblock = event.generation;
        if (!this.hasEnded)
          this.report({ kind: 'recovered', generation: event.generation, timings: [] });
        break;
      case 'detached':
        this.isDetached = true;
        break;
      case 'broken':
        this.end(event);
        break;
      case 'suspended':
        this.report({ kind: 'suspended' });
        break;
      case 'interval':
        if (this.clearing === 'failed') this.clearing = 'due';
        if (
          this.phase !== 'member' ||
          this.isDefending ||
          volume === null ||
          volume.phase === 'stopping'
        )
          break;
        this.isDefending = true;
        this.effects.push({
          kind: 'call',
          call: { verb: 'defend', generation: generationOf(volume) },
        });
        break;
    }
  }

  private done({ verb, failure, isStopped, warning }: Done, volume: VolumeState | null): void {
    if (verb === 'defend') this.isDefending = false;
    else if (verb !== 'unmount') this.isBusy = false;
    if (verb === 'clear') this.clearing = failure === null ? 'done' : 'failed';
    if (failure !== null && verb !== 'unblock') this.end(failure);
    if (this.hasEnded || volume === null) return;
    switch (verb) {
      case 'join':
        this.phase = 'member';
        break;
      case 'adopt':
        this.phase = 'member';
        // The earlier daemon may have started this generation, and the kernel takes only one start for each stop.
        if (volume.phase === 'recovering' || (volume.phase === 'running' && isStopped))
          this.report({ kind: 'stalled', generation: volume.generation });
        break;
      case 'stop':
        this.report({ kind: 'stopped', generation: this.called.stop });
        break;
      case 'fence':
        this.report({ kind: 'fenced', generation: this.called.fence, timings: [] });
        break;
      case 'unmount':
        if (warning === undefined) this.unmounted();
        else this.refused(warning);
        break;
    }
  }

  private unmounted(): void {
    this.phase = 'left';
    this.isDetached = true;
    this.report({ kind: 'left' });
  }

  /** The report takes the order back. */
  private refused(warning: Warning): void {
    this.leaving = 'refused';
    this.report({ kind: 'health', ...warning });
  }

  private follow(volume: VolumeState, self: VolumeMember, { hasLease }: MemberFacts): void {
    if (this.phase === 'joining') this.call({ verb: 'join', generation: generationOf(volume) });
    if (this.phase === 'adopting') this.call({ verb: 'adopt' });
    const verb = this.phase === 'member' ? this.nextVerb(volume, self, hasLease) : null;
    if (verb === null) return;
    this.called[verb] = volume.generation;
    this.wasStarted ||= verb === 'start';
    this.call({ verb, generation: generationOf(volume) });
  }

  private nextVerb(
    volume: VolumeState,
    self: VolumeMember,
    hasLease: boolean,
  ): keyof MemberRun['called'] | null {
    const { phase, generation, members, gone, fencer } = volume;
    const { stop, fence, start, unblock } = this.called;
    if (phase === 'stopping') {
      // The others work on while a joiner registers.
      if (stop < generation) return (unreadyJoiner(volume) ?? self) === self ? 'stop' : null;
      return fencer === self.node && fence < generation ? 'fence' : null;
    }
    if (phase !== 'recovering' || stop < generation) return null;
    // Only a registered guardian can suspend a mount.
    if (start < generation) return this.wasStarted || hasLease ? 'start' : null;
    const isReplayed = members.some(({ step }) => step === 'recovered');
    const isBlocked = self.status !== 'mounting' && gone.some(({ isDead }) => isDead);
    return isBlocked && isReplayed && unblock < generation ? 'unblock' : null;
  }

  /**
   * The member asks while its groups still stop, so that other daemons that end keep the majority for it. The last
   * member needs no order: if the other daemons have stopped before it, it has no majority left.
   */
  private leave(
    { phase, members }: VolumeState,
    self: VolumeMember,
    { mustLeave, hasGroup }: MemberFacts,
  ): void {
    const isOrdered = self.status === 'leaving';
    if (this.leaving === 'refused' && !isOrdered) this.leaving = 'no';
    if (mustLeave && (this.leaving === 'no' || this.leaving === 'retracted')) {
      this.leaving = 'asked';
      this.report({ kind: 'wants-to-leave' });
    }
    if (!mustLeave && self.wantsToLeave && this.leaving === 'no') {
      this.leaving = 'retracted';
      this.report({ kind: 'stays' });
    }
    const needsNoOrder = mustLeave && !hasGroup && members.length === 1;
    const mayGo = needsNoOrder || (isOrdered && this.leaving !== 'refused');
    if (!mayGo || phase !== 'running' || this.leaving === 'unmounting') return;
    this.leaving = 'unmounting';
    this.effects.push({ kind: 'call', call: { verb: 'unmount' } });
  }

  /** `failure` null: the log has ended the membership. */
  private end(failure: Failure | null): void {
    if (this.hasEnded) return;
    this.phase = 'expelled';
    this.effects.push({ kind: 'suspend' });
    if (failure !== null)
      this.report({ kind: 'failed', code: failure.code, detail: failure.detail });
  }

  /** An expelled member waits for its fence, unless no member is left to fence it. */
  private clear(volume: VolumeState | null, self: VolumeMember | undefined): void {
    if (this.isBusy || this.clearing !== 'due') return;
    const { members = [], gone = [] } = volume ?? {};
    // A mount that is left over does not know its epoch.
    const awaitsFence =
      self !== undefined ||
      gone.some(
        (former) => [former.epoch, 0].includes(this.epoch) && former.isDead && !former.isFenced,
      );
    const hasFencer = this.phase === 'expelled' && members.length > 0;
    if (hasFencer && awaitsFence) return;
    this.clearing = 'begun';
    // A joiner that was never started gets no fence, and may have registered late.
    this.call({ verb: 'clear', isFenced: hasFencer && this.wasStarted });
  }

  private call(call: RunCall): void {
    this.isBusy = true;
    this.effects.push({ kind: 'call', call });
  }

  private report(report: MemberReport): void {
    this.effects.push({ kind: 'report', report });
  }
}

/** A joiner that has not reported in this generation. */
export function unreadyJoiner({ members }: VolumeState): VolumeMember | undefined {
  return members.find(({ status, step }) => status === 'joining' && step === 'none');
}

function generationOf({ generation, members, gone, newestEpoch }: VolumeState): Generation {
  const peer = ({ node, number, epoch, addresses }: Peer): Peer => ({
    node,
    number,
    epoch,
    addresses,
  });
  const dead = gone.filter((former) => former.isDead && !former.predatesMembers).map(peer);
  return { number: generation, members: members.map(peer), dead, newestEpoch };
}
