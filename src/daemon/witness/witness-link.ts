/**
 * This node's way to the witness. It gets Raft's messages to that voter, and passes the newest one to the proxy when
 * the witness is needed. Otherwise it reads the record now and then, so that a lost witness is reported early.
 *
 * A leader whose voters include no witness writes a new record. The membership planner then decides whether that
 * record votes. The protocol is in src/raft/witness/README.md.
 */
import type { Millis, NodeId } from '../../lib/ids.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import type { RaftMessage } from '../../raft/types.ts';
import { Engagement, sharedPlace } from '../../raft/witness/engagement.ts';
import { type ProxyStep, type WitnessCommand, WitnessProxy } from '../../raft/witness/proxy.ts';
import {
  firstRecord,
  hasAllSigned,
  type WitnessRecord,
  type WitnessRequest,
} from '../../raft/witness/record.ts';
import { withoutPlace } from '../../raft/witness/signing.ts';
import { parseWitnessName, witnessIn, witnessName } from '../../raft/witness/voter.ts';
import { Part, type WitnessContact } from '../context.ts';
import { type Effect, log } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';
import { generationName, isOfAnotherCluster } from './generation.ts';
import type { WitnessAnswer, WitnessProblem } from './store.ts';
import { WitnessPrecedence } from './witness-precedence.ts';

type WitnessLinkEvent =
  | OfKind<NodeEvent, 'turn-ended' | 'witness-answer'>
  | OfKind<Effect, 'send-raft' | 'leadership' | 'admit' | 'alone' | 'pulse-late' | 'dark'>;

/** A single lost command is not worth an alarm. */
const FAILURES_TO_TELL = 3;
const TOO_SLOW: WitnessProblem = { code: 'WITNESS_UNREACHABLE', detail: 'it answers too late' };
const NO_CONTACT: WitnessContact = { answeredMs: -Infinity, steadyFromMs: 0 };
const NO_DELAYS: readonly Millis[] = [0, 0];

export class WitnessLink extends Part<
  | 'config'
  | 'incarnation'
  | 'replica'
  | 'raft'
  | 'witness'
  | 'members'
  | 'detection'
  | 'pulse'
  | 'groups'
  | 'volumes'
  | 'preflight'
> {
  /** Null: the cluster has no witness. */
  address: string | null = null;
  problem: WitnessProblem | null = null;
  /**
   * The last answer of the witness. A late one may be the first packet after an outage of the whole network. So the way
   * to the witness counts as steady only when as much time has passed again, at most `silentAfterMs`.
   */
  contact = NO_CONTACT;
  private readonly precedence = new WitnessPrecedence(this.node);
  /** Null while the witness is no voter. */
  private voter: { readonly name: NodeId; readonly proxy: WitnessProxy } | null = null;
  /** The generation that this leader has made for a future voter, and whether the store was seen to hold it. */
  private created: { readonly generation: string; readonly isStored: boolean } | null = null;
  private generations = 0;
  /** Null while this node does not lead. */
  private engagement: Engagement | null = null;
  /** Raft's newest message that was not passed on yet. */
  private message: Extract<WitnessRequest, RaftMessage> | null = null;
  /** `stale`: the command under way went to an earlier witness. */
  private command: 'none' | 'sent' | 'stale' = 'none';
  private sentMs: Millis = 0;
  /** Since when this node waits for an answer. A failure of the command does not end that wait. */
  private unansweredSinceMs: Millis = Infinity;
  /** When the other server last became dark. */
  private darkMs: Millis = -Infinity;
  /** That server has become dark twice in a short time, so the whole network may be flapping. */
  private flapsUntilMs: Millis = -Infinity;
  /** How long the last two answers took, unless the other server has become dark since. */
  private delaysMs: readonly Millis[] = NO_DELAYS;
  private failures = 0;
  private nextLookMs: Millis = 0;

  step(event: WitnessLinkEvent, now: Millis): readonly Effect[] {
    switch (event.kind) {
      case 'send-raft': {
        const { message } = event;
        if (message.kind === 'append' || 'transfer' in message) this.message = message;
        return [];
      }
      case 'leadership':
        this.engagement = event.role === 'leader' ? new Engagement(now) : null;
        this.created = null;
        if (event.role === 'follower') this.message = null;
        return [];
      case 'admit':
        // A network witness learns the new members from the next command.
        this.nextLookMs = 0;
        return [];
      case 'pulse-late':
        if (this.node.pulse.servers.includes(event.node)) this.otherServerIsLate(now);
        return [];
      case 'dark':
        if (this.node.pulse.servers.includes(event.node)) this.otherServerIsDark(now);
        return [];
      case 'alone':
        this.engagement?.alone(now);
        return [];
      case 'witness-answer':
        return this.answered(event.answer, now);
      case 'turn-ended':
        return [...this.followConfiguration(), ...this.askNext(now)];
    }
  }

  get isVoter(): boolean {
    return this.voter !== null;
  }

  /** The witness that votes or could vote, unless it has a problem. */
  get healthyVoter(): NodeId | null {
    const { address, created, problem, voter } = this;
    if (address === null || problem !== null) return null;
    return voter?.name ?? (created?.isStored ? witnessName({ ...created, address }) : null);
  }

  /** The voter has lost its record for good, and must be replaced. */
  get isLost(): boolean {
    return this.voter?.proxy.isLost === true;
  }

  /** The voter's record, as last seen. */
  get record(): WitnessRecord | null {
    return this.voter?.proxy.known ?? null;
  }

  /** The leader that keeps changing the record. */
  get activeLeader(): NodeId | null {
    return this.voter?.proxy.isMoving ? (this.record?.countedBy ?? null) : null;
  }

  /** The witness has signed entries that this node lacks, so it gives this node no vote. */
  get isAhead(): boolean {
    return this.record !== null && !hasAllSigned(this.record, this.node.raft.status());
  }

  /** How much longer this node leaves the witness to the other server, because it cannot serve. */
  defersForMs(now: Millis): Millis {
    return this.precedence.leftMs(now);
  }

  /** While the servers hear each other, no election and no lease waits for the witness. */
  mayBeSlow(now: Millis): boolean {
    return (
      this.command === 'sent' && this.precedence.hearsOtherServer(this.node.raft.status(), now)
    );
  }

  /**
   * It has not answered for a while. `problem` shows that much later, when several commands have failed. In a network
   * that flaps, no single outage lasts that while, so a short delay counts then. But the other server becomes dark anew
   * in each outage. So two late answers in a row show a witness that is merely slow, and it gets twice that time.
   */
  isSilent(now: Millis): boolean {
    const { detectionMs, heartbeatMs } = this.node.config.timeouts;
    const shortMs = Math.min(detectionMs, heartbeatMs);
    const patienceMs = now < this.flapsUntilMs ? shortMs : this.silentAfterMs;
    return now - this.unansweredSinceMs > Math.max(patienceMs, 2 * Math.min(...this.delaysMs));
  }

  private get silentAfterMs(): Millis {
    return 2 * this.node.config.timeouts.heartbeatMs;
  }

  /** Each signed entry is committed, and a leader has all committed entries up to its term (Raft §5.4.3). */
  private get isForged(): boolean {
    const { role, term } = this.node.raft;
    return role === 'leader' && (this.record?.term ?? Infinity) <= term && this.isAhead;
  }

  private otherServerIsLate(now: Millis): void {
    // The leader must reach the witness before the other server finds it dark.
    this.engagement?.alone(now);
    // The next answer shows whether that server has failed, or the whole network. Earlier trouble is no sign.
    this.nextLookMs = 0;
    this.contact = NO_CONTACT;
    this.unansweredSinceMs = now;
  }

  private otherServerIsDark(now: Millis): void {
    const { silenceMs } = this.node.config.timeouts;
    if (now - this.darkMs < silenceMs) this.flapsUntilMs = now + silenceMs;
    this.darkMs = now;
    this.delaysMs = NO_DELAYS;
    // The voter needs an answer in this darkness.
    this.nextLookMs = 0;
  }

  private followConfiguration(): readonly Effect[] {
    const { raft, replica } = this.node;
    const name = witnessIn(raft.membership().configuration);
    const wanted = replica.state.witness ?? null;
    if (name === (this.voter?.name ?? null) && (name !== null || wanted === this.address))
      return [];
    const before = this.address;
    this.voter = null;
    this.address = wanted;
    if (name !== null) {
      const { generation, address } = parseWitnessName(name);
      this.voter = { name, proxy: new WitnessProxy(generation) };
      this.address = address;
    }
    this.created = null;
    this.nextLookMs = 0;
    if (this.command === 'sent') this.command = 'stale';
    if (this.address === before) return [];
    this.problem = null;
    this.failures = 0;
    return [{ kind: 'use-witness', address: this.address }];
  }

  /** Needs no deadline of its own, because each heartbeat ends a turn. */
  private askNext(now: Millis): readonly Effect[] {
    if (this.address === null || this.command !== 'none') return [];
    if (this.voter === null) return now < this.nextLookMs ? [] : this.send({ kind: 'read' }, now);
    this.voter.proxy.stickyMs = this.node.config.timeouts.electionTimeoutMs;
    this.voter.proxy.isLost ||= this.isForged;
    const request = this.nextRequest(now);
    return request === null ? [] : this.follow(this.voter.proxy.ask(request), now);
  }

  private nextRequest(now: Millis): WitnessRequest | null {
    const { engagement, message, record } = this;
    const status = this.node.raft.status();
    const isNeeded = engagement?.observe(status, this.node.config.timeouts, now) ?? true;
    const hasMessage = message !== null && message.to === this.voter?.name;
    this.precedence.observe(status, engagement?.isSilent === true, now);
    const stance = hasMessage && isNeeded ? this.precedence.stance(status, now) : 'defer';
    if (message !== null && stance !== 'defer') {
      this.message = null;
      return stance === 'ask' ? message : withoutPlace(message);
    }
    const isDue = now >= this.nextLookMs;
    if (hasMessage && record !== null && engagement?.mayRelease(status)) {
      const place = sharedPlace(status);
      const isBehind = isDue && place !== null && place.index > record.signed.index;
      if (record.countedBy !== null || isBehind) {
        // A release takes the place of a message, so it is tried at most once in a round.
        this.message = null;
        return { kind: 'release', term: status.term, place };
      }
    }
    return isDue ? { kind: 'look' } : null;
  }

  private answered(answer: WitnessAnswer, now: Millis): readonly Effect[] {
    const isStale = this.command === 'stale';
    this.command = 'none';
    if (isStale) return [];
    if (answer.kind === 'failed') this.precedence.witnessFailed(now);
    else this.noteContact(now);
    const effects =
      this.voter === null
        ? this.create(answer, now)
        : this.follow(this.voter.proxy.answered(answer, now), now);
    if (this.command !== 'none') return effects;
    // A late answer is used, but such a witness could not keep a lone server's leases.
    const isLate = now - this.sentMs > this.node.config.timeouts.checkQuorumMs;
    this.failures = answer.kind === 'failed' || isLate ? this.failures + 1 : 0;
    const isInDoubt = this.failures > 0 && this.failures < FAILURES_TO_TELL;
    const { heartbeatMs, preflightIntervalMs } = this.node.config.timeouts;
    this.nextLookMs = now + (isInDoubt ? heartbeatMs : preflightIntervalMs);
    if (isInDoubt) return effects;
    return [...effects, ...this.report(this.problemIn(answer) ?? (isLate ? TOO_SLOW : null))];
  }

  private noteContact(now: Millis): void {
    const delayMs = now - this.unansweredSinceMs;
    this.delaysMs = [...this.delaysMs.slice(1), delayMs];
    const doubtMs = Math.min(delayMs, this.silentAfterMs);
    const steadyFromMs = Math.max(this.contact.steadyFromMs, now + doubtMs);
    this.contact = { answeredMs: now, steadyFromMs };
    this.unansweredSinceMs = Infinity;
  }

  private follow({ command, reply }: ProxyStep, now: Millis): readonly Effect[] {
    if (command !== null) return this.send(command, now);
    if (reply === null) return [];
    const toRaft = { kind: 'raft', event: { kind: 'message', message: reply } } as const;
    if (reply.kind !== 'append-reply') return [toRaft];
    this.engagement?.counted(now);
    // A lone server whose clock stalled may get no other sign of its pause (P4).
    const isDeposed = reply.term > this.node.raft.term;
    return isDeposed
      ? [{ kind: 'isolated', why: 'the witness has elected the other server' }, toRaft]
      : [toRaft];
  }

  private send(command: WitnessCommand, now: Millis): readonly Effect[] {
    this.sentMs = now;
    this.unansweredSinceMs = Math.min(this.unansweredSinceMs, now);
    this.command = 'sent';
    return [{ kind: 'ask-witness', command }];
  }

  /** Writes a new generation unless the store holds this leader's. That also ends every earlier generation. */
  private create(answer: WitnessAnswer, now: Millis): readonly Effect[] {
    const { config, incarnation, raft, replica } = this.node;
    if (answer.kind === 'swapped' && this.created !== null) {
      this.created = { ...this.created, isStored: true };
      return [{ kind: 'witness-ready' }];
    }
    if (answer.kind !== 'read') return [];
    const { record: expected } = answer;
    if (this.created?.isStored && expected?.generation === this.created.generation) return [];
    this.created = null;
    const peerId = replica.state.members[config.node]?.member.peerId;
    if (peerId === undefined || !this.mayReplace(expected)) return [];
    const serial = `${incarnation.toString(36)}-${++this.generations}`;
    const generation = generationName(replica.state.identity, serial);
    this.created = { generation, isStored: false };
    const next = firstRecord(generation, { peerId, term: raft.term });
    return this.send({ kind: 'swap', expected, next }, now);
  }

  private mayReplace(record: WitnessRecord | null): boolean {
    const { raft, replica } = this.node;
    const { configuration, configurationIndex, commitIndex } = raft.membership();
    const isSettled = configurationIndex <= commitIndex && witnessIn(configuration) === null;
    if (raft.role !== 'leader' || replica.appliedTerm !== raft.term || !isSettled) return false;
    if (record === null) return true;
    // A deposed leader must spare its successor's record. A restored cluster counts its terms again.
    const creator = this.creatorOf(record);
    return creator === 'removed' || (creator === 'member' && record.creator.term <= raft.term);
  }

  private creatorOf({ creator, generation }: WitnessRecord): 'member' | 'removed' | 'unknown' {
    if (isOfAnotherCluster(this.node.replica.state.identity, generation)) return 'unknown';
    const isCreator = ({ peerId }: { readonly peerId: string }) => peerId === creator.peerId;
    if (this.node.members.all.some(isCreator)) return 'member';
    return this.node.replica.state.removed.some(isCreator) ? 'removed' : 'unknown';
  }

  private problemIn(answer: WitnessAnswer): WitnessProblem | null {
    if (this.voter === null || answer.kind === 'failed') return this.problemOfNew(answer);
    return this.isLost ? { code: 'WITNESS_RECORD_LOST', detail: '' } : null;
  }

  /** Why the store that gave this answer cannot become the witness. */
  problemOfNew(answer: WitnessAnswer): WitnessProblem | null {
    if (answer.kind === 'failed') return { code: answer.code, detail: answer.detail };
    const record = answer.kind === 'read' ? answer.record : null;
    if (record === null || this.creatorOf(record) !== 'unknown') return null;
    return { code: 'WITNESS_FOREIGN', detail: 'it holds the record of another cluster' };
  }

  private report(problem: WitnessProblem | null): readonly Effect[] {
    const isSame = problem?.code === this.problem?.code;
    this.problem = problem;
    if (isSame) return [];
    const line =
      problem === null
        ? log('info', 'the witness answers again')
        : log('warn', PROBLEMS[problem.code].cause, problem);
    return [line, { kind: 'witness', problem }];
  }
}
