/** Drives `replica/step.ts` for one leg: it gathers the situation, begins the tasks, and reports their ends. */
import type { MirrorName } from '../../../cluster/mirror.ts';
import type { MirrorReport } from '../../../detector/mirror-report.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { abortable } from '../../../linux/deadline.ts';
import { SingleFlight } from '../../../linux/single-flight.ts';
import type { Question } from '../../../mesh/question.ts';
import { hasSuccessor } from '../../../planner/crash.ts';
import type { ReplicaPort, Space } from '../../../replica/port.ts';
import {
  faultOfLeg,
  type Problem,
  type Situation,
  type Standing,
  standingOf,
} from '../../../replica/situation.ts';
import { FIRST_STATE, type ReplicaEvent, type ReplicaState } from '../../../replica/state.ts';
import { awaitsInvitation, type Begun, isInVain, step } from '../../../replica/step.ts';
import type { LocalReplica } from '../../../resources/storage/replicated/agent.ts';
import type { OfKind } from '../../events.ts';
import { BeforeCopy } from '../../mirror/io/before-copy.ts';
import { problemOf, waysTo } from '../../mirror/io/mirror-world.ts';
import { mayFailOver, questionOf, subjectOf } from './replica-host.ts';
import { CopyDelay, reportOf } from './replica-report.ts';
import { ReplicaTasks } from './replica-tasks.ts';
import type { Phase, ReplicaWorld } from './replica-world.ts';

/** Commits wait this long at most before the owner knows that the standby's connection has ended. */
const LOOK_EVERY_MS = { paired: 100, otherwise: 500 } as const;
const INTERRUPTED = new HoldfastError('MIRROR_CHANGED', { detail: 'the pairing has ended' });

export class ReplicaRunner implements LocalReplica {
  readonly port: ReplicaPort;
  readonly #world: ReplicaWorld;
  readonly #name: MirrorName;
  readonly #phase: () => Phase;
  readonly #tasks: ReplicaTasks;
  readonly #beforeCopy: BeforeCopy;
  /** A disk that hangs must hold only one thread. */
  readonly #checks = new SingleFlight<Problem | null>();
  readonly #measures = new SingleFlight<Space>();
  readonly #delay = new CopyDelay();
  #state: ReplicaState = FIRST_STATE;
  #last: Situation | null = null;
  /** Before its first look, the port does not know a server of an earlier daemon. */
  #hasLooked = false;
  #isRefreshing = false;
  #alarm: { readonly atMs: Millis; readonly cancel: () => void } | null = null;
  #work = new AbortController();
  #takeover: PromiseWithResolvers<void> | null = null;
  /** Why the last copy has failed. It stays while the next one runs, so that the alert does not come and go. */
  #copyFailure: Problem | null = null;

  /** @throws HoldfastError REPLICA_UNSUPPORTED */
  constructor(world: ReplicaWorld, name: MirrorName, phase: () => Phase) {
    const port = world.agents.get('postgresql')?.openReplica?.({
      name,
      place: { clusterId: world.node.config.clusterId, node: world.node.config.node },
      subject: () => subjectOf(world, name),
      take: (signal) => this.#take(signal),
      isPaired: (pairing) => this.#isPaired(pairing),
      updateStandby: () => this.updateStandby(),
      mayFailOver: () =>
        this.#state.running.log?.kind !== 'commit-alone' && mayFailOver(world, name),
    });
    if (port === undefined || world.beforeCopy === undefined)
      throw new HoldfastError('REPLICA_UNSUPPORTED', { detail: 'this node runs no databases' });
    this.port = port;
    this.#world = world;
    this.#name = name;
    this.#phase = phase;
    this.#beforeCopy = new BeforeCopy(world, name, world.beforeCopy);
    this.#tasks = new ReplicaTasks(world, { name, port, beforeCopy: this.#beforeCopy });
  }

  lookSoon(): void {
    this.#lookIn(0);
  }

  stop(): void {
    this.#alarm?.cancel();
    this.#work.abort(INTERRUPTED);
    this.#beforeCopy.reset();
    this.port.close();
  }

  /** Also waits until the owner has gone on alone, because the majority may end with this daemon. */
  get hasEnded(): boolean {
    if (this.#last?.demand !== 'end') return false;
    const { server, standing } = this.#last;
    const isNeeded = standing.isCurrent && standing.owner === 'other';
    return this.#state.running.work === null && server.kind !== 'standby' && !isNeeded;
  }

  get hasLeg(): boolean {
    return this.#standing().leg !== null;
  }

  get hasStandby(): boolean {
    return this.port.look().kind === 'standby';
  }

  get hasSuccessor(): boolean {
    const question = questionOf(this.#world, this.#name);
    return question !== null && hasSuccessor(question);
  }

  checkLeg(): Promise<Problem | null> {
    return this.#checks.ask('', async () => {
      const standing = this.#standing();
      // The planner knows which nodes have a leg, and which legs are current.
      if (standing.leg === null) return null;
      const fault = await this.port
        .readLeg()
        .then((reading) => faultOfLeg(reading, standing), problemOf);
      this.#noteFault(fault, standing);
      return fault;
    });
  }

  loss(): Problem | null {
    if (this.#phase() === 'waiting' || this.#standing().isCurrent) return null;
    return { code: 'DISK_FENCED', detail: 'the leg of this node is no longer current' };
  }

  measure(): Promise<Space> {
    return this.#measures.ask('', () => this.port.measure());
  }

  async updateStandby(): Promise<Problem | null> {
    const standing = this.#standing();
    const { pairing, isPeerCurrent, owner } = standing;
    if (pairing === null || !isPeerCurrent || owner !== 'self') return null;
    if (this.#peer(standing, true) === 'dark' || waysTo(this.#world, standing.peer).length === 0)
      return { code: 'NODE_UNANSWERED', detail: `${standing.peer} is not heard` };
    return await this.#tasks.update(pairing, standing, null).then(() => null, problemOf);
  }

  /** @throws HoldfastError MIRROR_CHANGED unless this daemon has joined that pairing, and has not followed it yet */
  takeInvitation({ pairing, invitation }: OfKind<Question, 'replica-invite'>): void {
    if (!awaitsInvitation(this.#state, pairing))
      throw new HoldfastError('MIRROR_CHANGED', { detail: `it has left pairing ${pairing}` });
    this.#tasks.invitation = invitation;
    this.#step({ kind: 'invited', pairing });
  }

  accept({ pairing, update }: OfKind<Question, 'replica-update'>): Promise<string> {
    return this.port.accept(pairing, update);
  }

  /** Null: there is nothing to say. */
  report(): MirrorReport | null {
    if (this.#last === null) return null;
    const { standing } = this.#last;
    const { problems } = this.#state;
    const isPaired = standing.isCurrent && standing.isPeerCurrent;
    const ofPairing = isPaired
      ? null
      : (this.#beforeCopy.failure ?? this.#copyFailure ?? problems.work ?? problems.switch);
    const { copy } = this.#tasks;
    const problem =
      this.#delay.judge({ copy, problem: ofPairing }, this.#last.now) ??
      (standing.owner === 'self' ? problems.update : null);
    return reportOf(this.#name, this.#last, { copy, problem });
  }

  /** Resolves when the log says that this leg serves alone. @throws HoldfastError; the signal's reason */
  async #take(signal: AbortSignal): Promise<void> {
    const takeover = Promise.withResolvers<void>();
    this.#takeover = takeover;
    try {
      while (!this.#mayStep) await this.#world.clock.after(LOOK_EVERY_MS.paired / 10, signal);
      this.#step({ kind: 'take' });
      await abortable(takeover.promise, signal);
    } finally {
      if (this.#takeover === takeover) {
        this.#takeover = null;
        this.#step({ kind: 'withdraw' });
      }
    }
  }

  async #isPaired(pairing: number): Promise<boolean> {
    const standing = this.#standing();
    const isLogged = standing.pairing === pairing && standing.isCurrent && standing.isPeerCurrent;
    return isLogged && (await this.checkLeg()) === null;
  }

  #noteFault(fault: Problem | null, { lineage, pairings, isRolledBack }: Standing): void {
    if (fault?.code !== 'MIRROR_LEG_ROLLED_BACK' || isRolledBack) return;
    this.#step({ kind: 'rolled-back', detail: fault.detail, rollback: { lineage, pairings } });
  }

  #standing(): Standing {
    const { replica, config } = this.#world.node;
    return standingOf(replica.state, this.#name, config.node);
  }

  get #mayStep(): boolean {
    return this.#hasLooked && this.#phase() !== 'waiting' && this.#phase() !== 'stopped';
  }

  #lookIn(delayMs: Millis): void {
    const { clock, crash } = this.#world;
    const atMs = clock.now() + delayMs;
    if (this.#phase() === 'stopped' || (this.#alarm?.atMs ?? Infinity) <= atMs) return;
    this.#alarm?.cancel();
    const cancel = clock.alarm(delayMs, () => {
      this.#alarm = null;
      this.#look().catch(crash);
    });
    this.#alarm = { atMs, cancel };
  }

  /** The rules run before the server is asked too, because a server that hangs must not hold up a commit. */
  async #look(): Promise<void> {
    this.#step({ kind: 'look' });
    if (this.#isRefreshing) return;
    this.#isRefreshing = true;
    await this.port.refresh();
    this.#isRefreshing = false;
    this.#hasLooked = true;
    this.#step({ kind: 'look' });
  }

  #step(event: ReplicaEvent): void {
    if (!this.#mayStep) return;
    const situation = this.#situation(this.#standing());
    const { standing, server } = situation;
    const { state, tasks } = step(this.#state, event, situation);
    this.#state = state;
    this.#last = situation;
    this.#beforeCopy.observe(standing);
    if (standing.isCurrent) this.#copyFailure = null;
    for (const begun of tasks) this.#perform(begun, standing).catch(this.#world.crash);
    const { takeover, running } = this.#state;
    if (running.work !== null && isInVain(running.work, situation)) this.#work.abort(INTERRUPTED);
    if (takeover.kind === 'done') this.#takeover?.resolve();
    if (takeover.kind === 'failed') {
      const { code, detail } = takeover.problem;
      this.#takeover?.reject(new HoldfastError(code, { detail }));
    }
    const isBusy =
      (server.kind === 'primary' && standing.pairing !== null) || takeover.kind !== 'none';
    this.#lookIn(isBusy ? LOOK_EVERY_MS.paired : LOOK_EVERY_MS.otherwise);
  }

  #situation(standing: Standing): Situation {
    const { node, clock } = this.#world;
    const phase = this.#phase();
    // The view is costly, and a stream that advances needs no heartbeats.
    const { stall } = this.#state;
    const isWell = standing.isCurrent && (stall === null || stall.lastMs === stall.sinceMs);
    return {
      standing,
      server: this.port.look(),
      peer: this.#peer(standing, isWell),
      demand: phase === 'ending' ? 'end' : phase === 'restarting' ? 'restart' : 'none',
      isGroupHere: node.groups.owned(this.#name.group) !== undefined,
      detectionMs: node.config.timeouts.detectionMs,
      now: clock.now(),
    };
  }

  #peer({ peer, over }: Standing, isWell: boolean): Situation['peer'] {
    if (this.#world.node.pulse.darknessOf(peer).kind === 'dark') return 'dark';
    if (isWell) return 'heard';
    const ways = waysTo(this.#world, peer);
    if (ways.length === 0) return 'silent';
    return over === null || ways.includes(over) ? 'heard' : 'rerouted';
  }

  async #perform({ lane, task }: Begun, standing: Standing): Promise<void> {
    const { logger, clock } = this.#world;
    const before = this.#state.problems[lane];
    const beganMs = clock.now();
    if (lane === 'work') this.#work = new AbortController();
    const end = await this.#tasks
      .perform(task, standing, this.#work.signal)
      .catch((error: unknown) => ({ kind: 'failed', ...problemOf(error) }) as const);
    const facts = { ...this.#name, task: task.kind, ms: Math.round(clock.now() - beganMs) };
    const problem = end.kind === 'failed' ? { code: end.code, detail: end.detail } : null;
    const why = task.kind === 'commit-alone' && { why: task.detail };
    if (problem === null && task.kind !== 'update' && task.kind !== 'check-leg')
      logger.info('mirror', { ...facts, ...why });
    if (problem !== null && problem.detail !== before?.detail)
      logger.warn('mirror', { ...facts, ...problem });
    if (task.kind === 'follow' && problem?.code !== 'MIRROR_CHANGED') this.#copyFailure = problem;
    this.#step({ kind: 'ended', lane, end });
    this.#noteFault(task.kind === 'check-leg' ? problem : null, standing);
  }
}
