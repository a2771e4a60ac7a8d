/** Drives `mirror/leg-run.ts` for one mirror: it gathers the situation, begins the tasks, and reports their ends. */
import type { MirrorName } from '../../../cluster/mirror.ts';
import type { MirrorReport } from '../../../detector/mirror-report.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import type { ProblemCode } from '../../../lib/problems.ts';
import { SingleFlight } from '../../../linux/single-flight.ts';
import type { Question } from '../../../mesh/question.ts';
import {
  faultOfLeg,
  groupNeedsDaemon,
  isMarking,
  isServing,
  step,
} from '../../../mirror/leg-run.ts';
import {
  type Comparison,
  FIRST_LEG_STATE,
  LANE_OF,
  type LegEvent,
  type LegState,
  type MirrorProblem,
  type Task,
} from '../../../mirror/leg-state.ts';
import type { MirrorPort } from '../../../mirror/port.ts';
import { mayAwaitLog } from '../../../mirror/release.ts';
import {
  type Situation,
  type Standing,
  standingOf,
  standingOfUnknown,
} from '../../../mirror/situation.ts';
import type { LocalMirror } from '../../../resources/storage/mirror/agent.ts';
import type { OfKind } from '../../events.ts';
import { BeforeCopy } from './before-copy.ts';
import { ChangeOver } from './change-over.ts';
import { LegReport } from './leg-report.ts';
import { type ExportRequest, LegTasks } from './leg-tasks.ts';
import { type MirrorWorld, problemOf, waysTo } from './mirror-world.ts';

type Options = {
  readonly name: MirrorName;
  readonly port: MirrorPort;
  /** An earlier daemon has left maps of this mirror. */
  readonly isLeft: boolean;
  /** `waiting`: the log is not confirmed yet. */
  readonly phase: () => 'waiting' | 'running' | 'restarting' | 'ending' | 'stopped';
};

/** A write that the kernel holds waits this long at most before the node knows of it. */
const LOOK_EVERY_MS = { withStack: 100, without: 1_000 } as const;
/** After these, a start would fail again. Each other failure is repeated until the start's timeout. */
const FAILS_A_START: readonly Task['kind'][] = ['check-leg', 'up'];
/** These wait for nothing but the disk of this node. */
const WAITS_FOR_DISK: readonly Task['kind'][] = [
  'check-leg',
  'up',
  'export',
  'fence',
  'write-generation',
];
const UNUSABLE: readonly ProblemCode[] = ['MIRROR_LEG_UNREADABLE', 'MIRROR_LEG_ROLLED_BACK'];
/** Only operators are told. No task is given up, because its request may still reach the disk. */
const HANGS_AFTER_MS: Millis = 10_000;
/** A planned step waits no longer for its mark. Without the mark, the next copy only takes longer. */
const MARK_WITHIN_MS: Millis = 3_000;
const AWAIT_MARK_EVERY_MS: Millis = 2;

export class LegRunner implements LocalMirror {
  readonly port: MirrorPort;
  readonly #world: MirrorWorld;
  readonly #options: Options;
  readonly #tasks: LegTasks;
  readonly #beforeCopy: BeforeCopy;
  readonly #changeOver: ChangeOver;
  readonly #report: LegReport;
  /** A disk that hangs must hold only one thread. */
  readonly #reads = new SingleFlight<MirrorProblem | null>();
  /** When each running task has begun. */
  readonly #beganMs = new Map<Task['kind'], Millis>();
  #state: LegState = FIRST_LEG_STATE;
  #last: Situation | null = null;
  #alarm: { readonly atMs: Millis; readonly cancel: () => void } | null = null;
  #start: PromiseWithResolvers<MirrorProblem | null> | null = null;

  constructor(world: MirrorWorld, options: Options) {
    this.#world = world;
    this.#options = options;
    this.port = options.port;
    this.#tasks = new LegTasks(world, options.name, options.port);
    this.#beforeCopy = new BeforeCopy(world, options.name, options.port);
    this.#changeOver = new ChangeOver(world, async (pairing) => {
      await this.mark(Infinity);
      if (options.phase() === 'running') this.#step({ kind: 'replace-link', pairing });
    });
    this.#report = new LegReport(options.name, options.port, world.crash);
  }

  lookSoon(): void {
    this.#lookIn(0);
  }

  stop(): void {
    this.#alarm?.cancel();
    this.#beforeCopy.reset();
  }

  /** Also waits until another owner needs this node no longer, because the majority may end with this daemon. */
  get hasEnded(): boolean {
    if (this.#standing() === null) return true;
    if (this.#last?.demand !== 'end') return false;
    const { facts, standing } = this.#last;
    const isIdle = Object.values(this.#state.running).every((task) => task === null);
    return isIdle && !facts.hasRemains && !(standing.isCurrent && standing.owner === 'other');
  }

  get isWaitingForDisk(): boolean {
    return !this.#reads.isIdle || WAITS_FOR_DISK.some((kind) => this.#beganMs.has(kind));
  }

  get groupNeedsDaemon(): boolean {
    return groupNeedsDaemon(this.#state, this.port.look());
  }

  async take(signal: AbortSignal): Promise<MirrorProblem | null> {
    // A stack that has outlived a stop would serve at once, whatever has happened to its disk since.
    const fault = this.port.look().stack === null ? null : await this.checkLeg();
    if (fault?.code === 'MIRROR_LEG_ROLLED_BACK') return fault;
    const start = Promise.withResolvers<MirrorProblem | null>();
    const abort = () => start.reject(signal.reason);
    signal.throwIfAborted();
    signal.addEventListener('abort', abort);
    this.#start = start;
    this.lookSoon();
    try {
      return await start.promise;
    } finally {
      signal.removeEventListener('abort', abort);
      if (this.#start === start) this.#start = null;
    }
  }

  loss(): MirrorProblem | null {
    const { stack } = this.#last?.facts ?? this.port.look();
    if (this.#state.hasFailed)
      return { code: 'MIRROR_LEG_FAILED', detail: 'the disk of this node has failed a request' };
    const serves =
      this.#last === null
        ? stack?.top === 'tracking' && stack.table !== 'refusing'
        : isServing(this.#state, this.#last);
    return serves ? null : { code: 'DISK_FENCED', detail: 'this node no longer runs the mirror' };
  }

  isOpen(): boolean {
    return this.port.look().stack?.isOpen === true;
  }

  describeUsers(): Promise<string> {
    return this.port.describeUsers();
  }

  async mark(withinMs: Millis): Promise<void> {
    const { clock } = this.#world;
    const untilMs = clock.now() + Math.min(withinMs, MARK_WITHIN_MS);
    this.#step({ kind: 'mark' });
    while (isMarking(this.#state) && clock.now() < untilMs) await clock.after(AWAIT_MARK_EVERY_MS);
  }

  /** Does nothing unless the other node writes to this leg. Never rejects with an operating error. */
  async askOwnerForMark(): Promise<void> {
    if (this.#last === null) return;
    const { standing, facts, peer } = this.#last;
    if (standing.leg === null || facts.export !== 'running' || peer !== 'heard') return;
    const { name } = this.#options;
    const { problem } = await this.#world
      .ask(standing.peer, { kind: 'mirror-mark', ...name })
      .catch((error: unknown) => ({ problem: problemOf(error) }));
    if (problem !== null)
      this.#world.logger.warn('mirror', { ...name, task: 'ask-mark', ...problem });
  }

  mayAwaitLog(): boolean {
    return mayAwaitLog(this.port.look());
  }

  /** The planner knows which legs are current. So a leg is eligible as soon as its copy has ended. */
  checkLeg(): Promise<MirrorProblem | null> {
    return this.#read('check', async () => {
      const standing = this.#standing();
      if (standing?.leg == null) return null;
      const lacks = await this.port.lacks();
      if (lacks !== null) return { code: 'MIRROR_UNSUPPORTED', detail: lacks };
      const reading = await this.port.readLeg(standing.leg.device, { flushes: false });
      // A new generation or a `mirror trust` may have been committed during the read.
      return faultOfLeg(reading, standing) && faultOfLeg(reading, this.#standing() ?? standing);
    });
  }

  probe(): Promise<MirrorProblem | null> {
    return this.#read('probe', () => this.port.probe().then(() => null));
  }

  /** Exports the leg for the other node. @throws HoldfastError */
  async offer({ over, secret, encrypts: asked }: OfKind<Question, 'mirror-export'>) {
    const encrypts = asked === true;
    const offered = Promise.withResolvers<{ pairing: number; port: number }>();
    const request: ExportRequest = { ...offered, over, secret, encrypts };
    const standing = this.#standing();
    const isFree = this.#tasks.request === null && this.#options.phase() === 'running';
    // The stack of an earlier takeover may still write to the disk, so `before-copy` must wait for its end too.
    if (!isFree || standing === null || this.port.look().hasRemains)
      throw new HoldfastError('MIRROR_BUSY', { detail: 'it is not ready' });
    // One of the two logs lags behind.
    if (encrypts !== standing.encrypts)
      throw new HoldfastError('MIRROR_BUSY', { detail: 'the nodes disagree about `encrypt`' });
    const obstacle = this.#beforeCopy.obstacle(standing);
    if (obstacle !== null) throw new HoldfastError(obstacle.code, { detail: obstacle.detail });
    this.#tasks.request = request;
    this.#state = { ...this.#state, problem: null };
    try {
      this.#step({ kind: 'asked' });
      return await request.promise;
    } finally {
      this.#tasks.request = null;
    }
  }

  compare(begins: boolean): Comparison | null {
    if (begins) this.#step({ kind: 'compare' });
    return this.#state.comparison;
  }

  /** Null: there is nothing to say. */
  report(): MirrorReport | null {
    if (this.#last === null) return null;
    const problem = this.#hang(this.#last.now) ?? this.#beforeCopy.failure ?? this.#state.problem;
    return this.#report.report(this.#last, problem, this.#changeOver.failure);
  }

  #hang(now: Millis): MirrorProblem | null {
    const hangs = (kind: Task['kind']) => now - (this.#beganMs.get(kind) ?? now) >= HANGS_AFTER_MS;
    return WAITS_FOR_DISK.some(hangs) ? { code: 'MIRROR_LEG_HANGS', detail: '' } : null;
  }

  #read(name: string, read: () => Promise<MirrorProblem | null>) {
    return this.#reads.ask(name, async () => {
      const problem = await read().catch(problemOf);
      if (problem !== null && UNUSABLE.includes(problem.code))
        this.#step({ kind: 'unusable', ...problem });
      return problem;
    });
  }

  #standing(): Standing | null {
    const { replica, config } = this.#world.node;
    return standingOf(replica.state, this.#options.name, config.node);
  }

  /** The mirror is deleted, or has another name now. Null: this node has never run it. */
  #standingWithoutRecord(): Standing | null {
    const hasRun = this.#last !== null || this.#options.isLeft;
    return hasRun ? standingOfUnknown(this.#world.node.config.node) : null;
  }

  #lookIn(delayMs: Millis): void {
    const { clock, crash } = this.#world;
    const atMs = clock.now() + delayMs;
    if (this.#options.phase() === 'stopped' || (this.#alarm?.atMs ?? Infinity) <= atMs) return;
    this.#alarm?.cancel();
    const cancel = clock.alarm(delayMs, () => {
      this.#alarm = null;
      try {
        this.#step({ kind: 'look' });
      } catch (error) {
        crash(error);
      }
    });
    this.#alarm = { atMs, cancel };
  }

  #step(event: LegEvent): void {
    const phase = this.#options.phase();
    if (phase === 'waiting' || phase === 'stopped') return;
    const standing = this.#standing() ?? this.#standingWithoutRecord();
    if (standing === null) {
      this.#endRequest();
      return;
    }
    const situation = this.#situation(standing);
    const { state, tasks } = step(this.#state, event, situation);
    this.#state = state;
    this.#report.observe(state, situation);
    this.#beforeCopy.observe(standing);
    this.#changeOver.observe(situation);
    if (situation.peer !== 'heard') this.#tasks.clearSuspicion();
    this.#last = situation;
    for (const task of tasks) this.#perform(task, standing).catch(this.#world.crash);
    if (isServing(state, situation)) this.#start?.resolve(null);
    if (state.role.kind === 'none' && state.running.stack?.kind !== 'export') this.#endRequest();
    const isBusy =
      situation.facts.hasRemains || situation.demand !== 'none' || event.kind === 'ended';
    this.#lookIn(isBusy ? LOOK_EVERY_MS.withStack : LOOK_EVERY_MS.without);
  }

  #situation(standing: Standing): Situation {
    const { node, clock } = this.#world;
    const { group, resource } = this.#options.name;
    const facts = this.port.look();
    const isDark = node.pulse.darknessOf(standing.peer).kind === 'dark';
    // The view is costly, and an open link needs no heartbeats.
    const isHeard = facts.link?.isOpen || waysTo(this.#world, standing.peer).length > 0;
    return {
      standing,
      facts,
      peer: isDark ? 'dark' : isHeard ? 'heard' : 'silent',
      demand: this.#demand(),
      stallsGroup: node.groups.owned(group)?.isStalledOn(resource) === true,
      detectionMs: node.config.timeouts.detectionMs,
      now: clock.now(),
    };
  }

  #demand(): Situation['demand'] {
    const phase = this.#options.phase();
    if (phase === 'ending') return 'end';
    if (this.#start !== null) return 'start';
    return phase === 'restarting' ? 'restart' : 'none';
  }

  /** A request that has its export is resolved already. */
  #endRequest(): void {
    const { code = 'MIRROR_BUSY', detail = 'it is not ready' } = this.#state.problem ?? {};
    this.#tasks.request?.reject(new HoldfastError(code, { detail }));
  }

  async #perform(task: Task, standing: Standing): Promise<void> {
    const { logger, clock } = this.#world;
    const { problem: before } = this.#state;
    const beganMs = clock.now();
    this.#beganMs.set(task.kind, beganMs);
    const end = await this.#tasks
      .perform(task, standing)
      .catch((error: unknown) => ({ kind: 'failed', ...problemOf(error) }) as const);
    this.#beganMs.delete(task.kind);
    const facts = { ...this.#options.name, task: task.kind, ms: Math.round(clock.now() - beganMs) };
    const why = task.kind === 'hang-up' && { why: this.#state.linkLoss };
    const resumed = task.kind === 'copy' && task.backlog && { resumesAt: task.backlog.fromBytes };
    if (end.kind !== 'failed' && task.kind !== 'compare' && task.kind !== 'check-leg')
      logger.info('mirror', { ...facts, ...why, ...resumed });
    this.#step({ kind: 'ended', lane: LANE_OF[task.kind], end });
    const { problem } = this.#state;
    if (problem === null || problem === before) return;
    if (problem.detail !== before?.detail) logger.warn('mirror', { ...facts, ...problem });
    if (FAILS_A_START.includes(task.kind)) this.#start?.resolve(problem);
  }
}
