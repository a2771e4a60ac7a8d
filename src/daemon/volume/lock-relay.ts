/**
 * Brings the kernel's requests for fcntl locks into the log, and the committed answers back.
 *
 * It takes the next request only when the last one is decided. The kernel matches most answers by their order alone.
 * With one request at a time, an answer that a new daemon repeats cannot reach another process.
 */
import type { LockAnswer, LockRequest } from '../../cluster/file-locks/schema.ts';
import { fileAwaitingPass, sessionOf } from '../../cluster/file-locks/table.ts';
import { allVolumes, membershipOf } from '../../cluster/volume-queries.ts';
import type { Millis } from '../../lib/ids.ts';
import type { KernelAnswer, KernelRequest } from '../../volume/lock-port.ts';
import { Part } from '../context.ts';
import { type Effect, report } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

type RelayEvent = OfKind<NodeEvent, 'lock-request' | 'turn-ended'> | { readonly kind: 'caught-up' };

const SUBMIT_AGAIN_MS: Millis = 5_000;

export class LockRelay extends Part<'config' | 'replica' | 'volumes'> {
  /** A replica that is `behind` may show a grant whose lock was given back long ago. */
  private phase: 'behind' | 'without-volumes' | 'reading' = 'behind';
  private current: KernelRequest | null = null;
  private submitAtMs: Millis = 0;
  /** The grants in the sessions that this daemon has passed on, by the sequence of their request. */
  private told = new Set<number>();
  /** By volume: the last `grant-locks` that this daemon has submitted. */
  private readonly passes = new Map<string, { extraPasses: number; deadlineMs: Millis }>();

  step(event: RelayEvent, now: Millis): readonly Effect[] {
    switch (event.kind) {
      case 'caught-up':
        this.phase = 'without-volumes';
        return [];
      case 'lock-request':
        this.current = event;
        this.submitAtMs = now;
        return [];
      case 'turn-ended':
        if (this.phase === 'behind' || this.node.replica.state.volumes === undefined) return [];
        if (this.phase === 'reading') return [...this.relay(now), ...this.askForPasses(now)];
        this.phase = 'reading';
        return [{ kind: 'answer-locks', answers: [], takesNext: true }];
    }
  }

  private relay(now: Millis): Effect[] {
    const sessions = this.sessions();
    const grants = sessions.flatMap(({ grants, lockspaceId }) =>
      grants.map((grant) => ({ ...grant, lockspaceId })),
    );
    if (this.current === null) return this.tell([], grants, false);
    const { lockspaceId, request } = this.current;
    const session = sessions.find((candidate) => candidate.lockspaceId === lockspaceId);
    if (session === undefined || session.sequence >= request.sequence) {
      const answers = session?.sequence === request.sequence ? session.answers : refusal(request);
      this.current = null;
      return this.tell(
        answers.map((answer) => ({ ...answer, lockspaceId })),
        grants,
        true,
      );
    }
    const effects = this.tell([], grants, false);
    if (now < this.submitAtMs) return effects;
    this.submitAtMs = now + SUBMIT_AGAIN_MS;
    const command = {
      kind: 'file-lock',
      volume: session.volume,
      epoch: session.epoch,
      request,
    } as const;
    return [...effects, report(command, this.submitAtMs)];
  }

  /** Every member asks, so the death of one delays no waiter. */
  private askForPasses(now: Millis): Effect[] {
    return allVolumes(this.node.replica.state).flatMap((state): Effect[] => {
      const { locks } = state;
      const { volume } = state.definition;
      if (!locks || !fileAwaitingPass(locks) || !membershipOf(state, this.node.config.node)) {
        this.passes.delete(volume);
        return [];
      }
      const { extraPasses } = locks;
      const last = this.passes.get(volume);
      if (last?.extraPasses === extraPasses && now < last.deadlineMs) return [];
      const deadlineMs = now + SUBMIT_AGAIN_MS;
      this.passes.set(volume, { extraPasses, deadlineMs });
      const command = { kind: 'grant-locks', volume, extraPasses } as const;
      return [report(command, deadlineMs)];
    });
  }

  private tell(
    decided: readonly KernelAnswer[],
    grants: readonly KernelAnswer[],
    takesNext: boolean,
  ): Effect[] {
    const answers = [...decided, ...grants].filter(
      ({ request }) => !this.told.has(request.sequence),
    );
    if (answers.length === 0 && !takesNext) return [];
    this.told = new Set(grants.map(({ request }) => request.sequence));
    return [{ kind: 'answer-locks', answers, takesNext }];
  }

  /**
   * One for each volume of which this node is a member. A detached mount has none: its killed users cannot end before
   * they get an answer, and the last member may have no majority left to commit one.
   */
  private sessions() {
    return allVolumes(this.node.replica.state).flatMap((state) => {
      const { lockspaceId, locks, definition } = state;
      const member = membershipOf(state, this.node.config.node);
      return member && !this.node.volumes.isDetached(definition.volume, member.epoch)
        ? [{ ...sessionOf(locks, member.epoch), lockspaceId, volume: definition.volume }]
        : [];
    });
  }
}

/** A node without a session gets no lock. Its `cancel` must succeed, or the waiting process could not be killed. */
function refusal(request: LockRequest): LockAnswer[] {
  if (request.verb === 'close') return [];
  return [{ request, result: request.verb === 'cancel' ? 'ok' : 'ENOLCK' }];
}
