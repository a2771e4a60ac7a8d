/**
 * One machine: power, a kernel while it has power, and on it the daemon of the moment with its
 * guardian. The daemon is production's driver over ports of this world; its log and the reservations
 * of its disks are all that outlives a power loss.
 */

import { Driver } from '../../../src/daemon/driver.ts';
import { handLeadershipOver, leave, prepareRestart } from '../../../src/daemon/leave.ts';
import { Runtime } from '../../../src/daemon/runtime.ts';
import type { GuardianCondition } from '../../../src/daemon/world.ts';
import type { Heartbeat } from '../../../src/detector/heartbeat.ts';
import type { GuardianEvidence } from '../../../src/lease/guardian/messages.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import { type Random, seededRandom } from '../../../src/lib/random.ts';
import type { Restored } from '../../../src/raft/types.ts';
import { healthy, type Illness } from './agents.ts';
import { AFTER_THAW_MS } from './checkers/visible.ts';
import type { Cluster } from './cluster.ts';
import { DarkExcuse } from './dark-excuse.ts';
import { Excuse } from './excuse.ts';
import { FreezableClock } from './freezable-clock.ts';
import { GuardianProcess } from './guardian-process.ts';
import { SimulatedHellos } from './hellos.ts';
import { HostClock, SlowClock } from './host-clock.ts';
import { Kernel } from './kernel.ts';
import { DISK_ERROR, LogDisk } from './log-disk.ts';
import { ObservedMesh } from './observed-mesh.ts';
import { SimulatedPings } from './pings.ts';
import { Standstills } from './standstills.ts';
import { worldOf } from './world.ts';

export type Daemon = {
  readonly clock: FreezableClock;
  readonly driver: Driver;
  readonly runtime: Runtime;
  readonly mesh: ObservedMesh;
  readonly pings: SimulatedPings;
  readonly hellos: SimulatedHellos;
  readonly guardian: GuardianProcess;
};

/** systemd's RestartSec of the unit, and a machine's way through its firmware. */
const RESTART_MS: Millis = 500;
/** Shorter than in production, so that it often runs out within a history. */
const RESTART_WINDOW_MS: Millis = 1_500;
const RESET_MS: Millis = 2_000;
/** So few that a decision which reads the history goes wrong. */
const HISTORY_LINES = 8;

export class Machine {
  readonly name: string;
  readonly number: number;
  log: LogDisk;
  /** The real disk, while the machine runs on an old copy. */
  #realLog: LogDisk | null = null;
  readonly cluster: Cluster;
  readonly standstills: Standstills;
  readonly excuse: Excuse;
  readonly darkExcuse = new DarkExcuse(this);
  illness: Illness = healthy();
  /** How late the daemon is served, at most. */
  slowMs: Millis = 0;
  /** A thread of the daemon waits for a block device. Only tests set this. */
  hasThreadInStorage = false;
  readonly #random: Random;
  readonly #rate: number;
  #kernel: Kernel | null = null;
  #clock: HostClock;
  #slow: SlowClock | null = null;
  #daemon: Daemon | null = null;
  #lives = 0;
  #boots = 0;
  /** A power loss or a kill leaves it down until somebody starts it. */
  #keptDown = false;
  /** Events of its driver until it stalls; 0: it does not. */
  #freezeIn = 0;

  constructor(cluster: Cluster, name: string, number: number, rate: number) {
    this.cluster = cluster;
    this.log = new LogDisk(cluster.effects);
    this.name = name;
    this.number = number;
    this.#rate = rate;
    this.standstills = new Standstills(name);
    this.excuse = new Excuse(cluster.clock);
    this.#random = seededRandom(cluster.random.below(2 ** 31));
    this.#clock = this.#newClock();
    this.log.forgets = cluster.sabotage.has('log-forgets');
    this.log.liesWhenFull = cluster.sabotage.has('full-log');
  }

  get daemon(): Daemon | null {
    return this.#daemon;
  }

  /** Throws if no daemon runs, and so does `driver`. */
  get runtime(): Runtime {
    return assertDefined(this.#daemon, `a daemon on ${this.name}`).runtime;
  }

  get driver(): Driver {
    return this.runtime.driver;
  }

  get peerId(): string {
    const { members } = this.cluster.configOf(this.name);
    return members.find(({ node }) => node === this.name)?.peerId ?? '';
  }

  get isRolledBack(): boolean {
    return this.#realLog !== null;
  }

  /** The machine boots from an old copy of its disk. */
  rollBack(old: Restored): void {
    this.powerOff();
    this.#realLog = this.log;
    this.log = this.log.copy(old);
    this.powerOn();
  }

  /** Another machine stands in this place, with an empty disk. */
  replace(): void {
    this.powerOff();
    this.#realLog = null;
    this.log = new LogDisk(this.cluster.effects);
    this.powerOn();
  }

  /** The operator finds the real disk again. */
  undoRollback(): void {
    if (this.#realLog === null) return;
    this.powerOff();
    this.log = this.#realLog;
    this.#realLog = null;
    this.powerOn();
  }

  get kernel(): Kernel | null {
    return this.#kernel;
  }

  get isFrozen(): boolean {
    return this.#kernel?.clock.frozen === true;
  }

  /** Its daemon runs and nothing holds it. */
  get isAwake(): boolean {
    return this.#daemon !== null && !this.#daemon.clock.frozen && !this.isFrozen;
  }

  /** P4 excuses what it shows now: it was frozen a moment ago. */
  get isExcused(): boolean {
    return this.excuse.holds;
  }

  /** Its packet filter, too, has not noticed yet that time went by. */
  get isUnaware(): boolean {
    return this.excuse.coversAddresses;
  }

  /** P4 excuses its answers for the address of the group. */
  mayAnswer(group: string): boolean {
    return this.isUnaware || this.darkExcuse.coversAddress(group);
  }

  /** It may still read a volume from its cache. */
  get mayRead(): boolean {
    return this.isExcused || this.darkExcuse.holds;
  }

  get hostNow(): Millis {
    return this.#clock.now();
  }

  get life(): number {
    return this.#lives;
  }

  powerOn(): void {
    if (this.#kernel !== null || !this.cluster.isAdmitted(this.name)) return;
    this.#boots += 1;
    this.#clock = this.#newClock();
    const frozen = new FreezableClock(this.#clock);
    this.#kernel = new Kernel({ host: this.name, clock: this.#clock, frozen });
    this.cluster.network.powerOn(this.name);
    this.cluster.checkers.lease.restarted(this.name);
    this.start();
  }

  /** `kept`: how many of the log's writes under way had reached the disk. */
  powerOff(kept = 0): void {
    const kernel = this.#kernel;
    if (kernel === null) return;
    this.#kernel = null;
    this.excuse.end();
    this.darkExcuse.end();
    this.cluster.network.powerOff(this.name);
    for (const mirror of this.cluster.mirrors) mirror.lostPower(this.name);
    this.#end(kept);
    kernel.clock.end();
  }

  start(): void {
    this.#keptDown = false;
    const kernel = this.#kernel;
    if (this.#daemon !== null || kernel === null || this.log.isCondemned) return;
    if (this.log.full && !this.log.liesWhenFull) {
      this.#startLater(); // no daemon starts on a full disk
      return;
    }
    const { cluster } = this;
    this.#lives += 1;
    this.darkExcuse.daemonStarts();
    this.standstills.daemonStarted();
    const incarnation = this.#lives * 1_000 + this.number;
    const slow = new SlowClock(kernel.clock, this.#random, cluster.effects);
    slow.slowMs = this.slowMs;
    this.#slow = slow;
    const clock = new FreezableClock(slow, kernel.clock);
    cluster.network.host(this.name, { machine: kernel.clock, daemon: clock });
    const config = cluster.configOf(this.name);
    const mesh = new ObservedMesh(cluster, this, incarnation);
    const guardian = new GuardianProcess({
      clusterId: config.clusterId,
      kernel,
      daemon: clock,
      publish: (evidence) => cluster.publish(this.name, evidence),
      said: (line) => cluster.score.note(this.name, `guardian: ${line}`),
      filterFails: () => this.illness.filterFails,
    });
    const random = this.#random;
    const { compactEvery, keepsHistory, comebackMs = Infinity } = cluster.options;
    const start = { config, incarnation, compactEvery, restored: this.log.restored() };
    const host = {
      comebackMs,
      ...(cluster.options.watermarks && {
        watermarks: { peerId: this.peerId, found: this.log.watermarks },
      }),
      bootId: `boot ${this.#boots}`,
      ...(!keepsHistory && { historyLimit: HISTORY_LINES }),
    };
    const driver = new Driver({ ...start, ...host, seed: random.below(2 ** 31) }, clock.now());
    const recorder = cluster.score.recorderOf(driver);
    const pings = new SimulatedPings(this);
    const hellos = new SimulatedHellos(this);
    const runtime = new Runtime(driver, {
      ...(cluster.options.hellos && { hellos }),
      ...(cluster.options.pulse && { pings }),
      ...worldOf({ machine: this, kernel, clock, mesh, guardian, random }),
      record: (step) => {
        recorder?.record(step);
        cluster.recorded(this, step);
      },
      crash: (error) => this.#crashed(error),
    });
    cluster.daemonStarts(runtime);
    cluster.checkers.raft.attach(this.name, driver.raft.core);
    this.#daemon = { clock, driver, runtime, mesh, pings, hellos, guardian };
    guardian.start((message) => runtime.lease.receive(message));
    runtime.start();
    mesh.start();
  }

  /** Something else fills the disk of its log, or makes room; the daemon hears of it. */
  setLogFull(isFull: boolean): void {
    this.log.full = isFull;
    const daemon = this.#daemon;
    const problem = isFull ? 'DATA_DISK_FULL' : null;
    daemon?.clock.run(() => daemon.runtime.post({ kind: 'log-problem', problem }));
  }

  /** `systemctl restart`, in the order of `start-daemon.ts`. The next daemon needs `startMs` to start. */
  async restartDaemon(startMs: Millis): Promise<void> {
    const daemon = this.#daemon;
    if (daemon === null || !this.isAwake) return;
    const { runtime, driver } = daemon;
    await prepareRestart(runtime, RESTART_WINDOW_MS);
    runtime.post({ kind: 'leave' });
    await runtime.until(() => driver.groups.idle, RESTART_WINDOW_MS);
    await this.#endInOrder(daemon, startMs);
  }

  /** `systemctl stop`, and `systemctl start` after `startMs`. */
  async shutDaemonDown(startMs: Millis): Promise<void> {
    const daemon = this.#daemon;
    if (daemon === null || !this.isAwake) return;
    await leave(daemon.runtime, null);
    await this.#endInOrder(daemon, startMs);
  }

  async #endInOrder(daemon: Daemon, startMs: Millis): Promise<void> {
    await handLeadershipOver(daemon.runtime);
    if (this.#daemon !== daemon) return;
    this.#dies();
    this.#startLater(startMs);
  }

  /** kill -9 of the daemon. */
  killDaemon(): void {
    if (!this.#isGuarded || this.isFrozen) return;
    this.#keptDown = true;
    this.#dies();
  }

  /**
   * Its guardian tears down and publishes what it knows. Where that is gone as well the service manager takes
   * down what is left (`lease/guardian/left-over.ts`), here without the time it takes.
   */
  #dies(): void {
    const guardian = this.#daemon?.guardian;
    const isLeft = guardian?.isRunning !== true;
    this.#end(this.log.underWay);
    guardian?.pipeCloses();
    if (isLeft) this.#kernel?.takeDown();
  }

  /**
   * `relaunchMs`: no other one can be started so long. On a slow host nobody would be left who is in time: what
   * the daemon brings down alone comes down late.
   */
  killGuardian(relaunchMs?: Millis): void {
    if (this.isAwake && this.slowMs === 0) this.#daemon?.guardian.kill(relaunchMs);
  }

  /** Returns what lets the guardian continue. Not on a slow host: see `killGuardian`. */
  hangGuardian(condition: GuardianCondition): (() => void) | undefined {
    return this.isAwake && this.slowMs === 0 ? this.#daemon?.guardian.hang(condition) : undefined;
  }

  /**
   * Daemon and guardian both ended within one lease: nobody is left to tear down, and nobody promises
   * anything. A daemon that has been without a guardian for longer has no lease any more.
   */
  get #isGuarded(): boolean {
    const guardian = this.#daemon?.guardian;
    if (guardian === undefined) return false;
    const { leaseMs, teardownMs } = this.cluster.checkers.lease.termsOf(this.name);
    if (guardian.isRunning) return true;
    return guardian.goneMs > leaseMs + teardownMs && this.#extendedForMs === 0;
  }

  get #extendedForMs(): Millis {
    return this.cluster.checkers.lease.extendedForMs(this.name, this.hostNow);
  }

  /** SIGSTOP: the kernel and the guardian go on. */
  stopDaemon(): void {
    if (this.#isGuarded && !this.isFrozen) this.#daemon?.clock.freeze();
  }

  continueDaemon(): void {
    if (this.#daemon?.clock.frozen !== true) return;
    if (!this.isFrozen) this.excuse.thawed(AFTER_THAW_MS);
    this.darkExcuse.runsAgain();
    this.#daemon.clock.thaw();
  }

  /** `standsStill`: its clock does, too, so it does not know that it was away. */
  freeze(standsStill = false): void {
    this.#kernel?.clock.freeze();
    if (standsStill && this.#kernel !== null) this.#clock.stand();
  }

  /** When its driver has handled so many events more, and its loop comes to the end of that turn. */
  freezeAfter(events: number): void {
    this.#freezeIn = events;
  }

  /** Its driver has an event in hand. */
  handles(): void {
    if (this.#freezeIn === 0) return;
    this.#freezeIn -= 1;
    if (this.#freezeIn === 0) queueMicrotask(() => this.freeze());
  }

  thaw(): void {
    this.#freezeIn = 0;
    const kernel = this.#kernel;
    if (kernel === null || !kernel.clock.frozen) return;
    let excusedMs = AFTER_THAW_MS;
    if (this.#clock.stands) {
      const untilMs = this.cluster.clock.now();
      this.standstills.stoodStill({ fromMs: untilMs - this.#clock.goOn(), untilMs });
      excusedMs = this.#reactionMs;
      if (!this.#canFindOut) excusedMs += this.cluster.checkers.lease.termsOf(this.name).leaseMs;
      if (!this.#canFindOut) excusedMs += this.#extendedForMs;
      this.excuse.unaware(excusedMs);
    }
    this.excuse.thawed(AFTER_THAW_MS);
    this.#daemon?.guardian.stoodStill();
    this.darkExcuse.runsAgain();
    kernel.clock.thaw();
    this.cluster.thawed(excusedMs);
  }

  /** Its driver has a heartbeat in hand. The first one that shows a pause ends the excuse for the rest of a lease. */
  heard(heartbeat: Heartbeat): void {
    const { cluster, standstills, excuse } = this;
    standstills.heard(heartbeat, cluster.clock.now());
    if (!this.isUnaware) return;
    const sender = cluster.machine(heartbeat.from);
    if (sender.daemon?.driver.incarnation !== heartbeat.incarnation) return;
    const ageMs = sender.hostNow - heartbeat.sentMs;
    const { heartbeatMs } = this.driver.config.timeouts;
    const isShown = standstills.areShownBy(
      sender.standstills,
      { ...heartbeat, ageMs },
      heartbeatMs,
    );
    if (isShown && excuse.informed(this.#reactionMs)) cluster.judgeAfter(this.#reactionMs);
  }

  /** On a slow host two timers are late, one after the other: that of the loop, and that of the deed. */
  get #reactionMs(): Millis {
    return AFTER_THAW_MS + 2 * this.slowMs;
  }

  /** Its daemon runs, and hears somebody who has something to tell. */
  get #canFindOut(): boolean {
    return this.#daemon?.clock.stands === false && this.cluster.hearsInformant(this);
  }

  /** Not while its guardian is away: see `killGuardian`. */
  setSlow(slowMs: Millis): void {
    if (slowMs > 0 && this.#daemon !== null && !this.#isGuarded) return;
    this.darkExcuse.runsAgain();
    this.slowMs = slowMs;
    if (this.#slow !== null) this.#slow.slowMs = slowMs;
  }

  hear(evidence: GuardianEvidence): void {
    const daemon = this.#daemon;
    daemon?.clock.run(() => daemon.runtime.post({ kind: 'evidence', evidence }));
  }

  /** The daemon resets the machine. */
  selfFence(cause: string): void {
    this.cluster.score.note(this.name, `resets itself: ${cause}`);
    this.cluster.checkers.harm.reset(this.name, cause);
    this.powerOff();
    this.cluster.clock.schedule(RESET_MS, () => {
      if (!this.#keptDown) this.powerOn();
    });
  }

  end(): void {
    this.#end(0);
    this.#kernel?.clock.end();
    this.#kernel = null;
  }

  #end(kept: number): void {
    const daemon = this.#daemon;
    if (daemon === null) return;
    this.#daemon = null;
    this.log.end(kept);
    daemon.runtime.stop();
    daemon.mesh.stop();
    daemon.clock.end();
  }

  /** An error of the log's disk ends a daemon, as it should; anything else is a bug. */
  #crashed(error: unknown): void {
    const words = error instanceof Error ? (error.stack ?? error.message) : String(error);
    const isRecognised = this.isRolledBack && words.includes('DATA_OUTDATED');
    if (!words.includes(DISK_ERROR) && !isRecognised) {
      this.cluster.report('no crash', this.name, words.split('\n').slice(0, 6).join(' '));
    }
    this.cluster.score.note(this.name, `ends: ${words.split('\n')[0]}`);
    this.#dies();
    this.#startLater();
  }

  #startLater(afterMs = RESTART_MS): void {
    this.#kernel?.later(afterMs, () => {
      if (!this.#keptDown) this.start();
    });
  }

  #newClock(): HostClock {
    const offsetMs = 1_000 + this.#random.below(1_000_000);
    return new HostClock({ world: this.cluster.clock, rate: this.#rate, offsetMs });
  }
}
