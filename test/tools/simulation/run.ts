/**
 * Plays one script. First safety: faults come as written and nothing may break. Then liveness: a
 * quorum is healed, every fault outside it stays for good, and every group that can be served has to
 * be, within a bound. Then all is healed, everything is served, and nothing moves any more.
 */

import { volumeOf } from '../../../src/cluster/volume-queries.ts';
import { setVolumeMode } from './faults/volumes.ts';
import './engine.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { whatIf } from '../../../src/operator/what-if/what-if.ts';
import { LONGEST_PAUSE_MS } from '../../../src/owner/retry.ts';
import { healthy } from './agents.ts';
import { snapshotOf } from './checkers/answers.ts';
import { whyUnsettled } from './checkers/configuration.ts';
import { whyUnfollowed } from './checkers/edits.ts';
import { Cluster, INTERCONNECTS, type Violation } from './cluster.ts';
import type { Effect } from './effects.ts';
import { repairOptional } from './faults/edits.ts';
import { CHANGES_OF_MEMBERS, declareRepaired, setMode, setRole } from './faults/operators.ts';
import { bringDataBack } from './faults/service-data.ts';
import { faultNamed, targetOf } from './faults.ts';
import type { Script, Strike } from './script.ts';

export type Outcome = {
  readonly violations: readonly Violation[];
  readonly simulatedMs: Millis;
  /** Timers, deliveries and answers that the world played, and events that drivers handled. */
  readonly events: number;
  /** How often each fault began. */
  readonly faults: Readonly<Record<string, number>>;
  /** What faults did to single messages and commands: `effects.ts`. */
  readonly effects: Readonly<Partial<Record<Effect, number>>>;
  readonly failovers: number;
  readonly servedFailovers: number;
  /** Of members of volumes. */
  readonly expulsions: number;
  readonly assignments: number;
  readonly acknowledged: number;
  /** How long P4 has excused a machine, summed over the machines. */
  readonly excusedMs: Millis;
  readonly score: (last: number) => string;
};

export type PlayOptions = {
  readonly script: Script;
  readonly trace?: (line: string) => void;
};

const STEP_MS: Millis = 25;
const ASK_EVERY_MS: Millis = 100;
const BOOT_LIMIT_MS: Millis = 20_000;
const LIVE_LIMIT_MS: Millis = 60_000;
const CALM_MS: Millis = 1_500;
/** What was under way when all was healed (a move, a hung stop) may still play out. */
const SETTLE_MS: Millis = 5_000;

export async function play({ script, trace }: PlayOptions): Promise<Outcome> {
  const history = new History(script, trace ?? null);
  return await history.play();
}

class History {
  readonly #script: Script;
  readonly #cluster: Cluster;
  readonly #faults: Record<string, number> = {};
  /** Ends of faults that are still on: in the second phase they never come. */
  #healed = false;
  #darkExcusedMs: Millis = 0;
  #askedMs: Millis = 0;

  constructor(script: Script, trace: ((line: string) => void) | null) {
    this.#script = script;
    this.#cluster = new Cluster(script.setting, script.sabotage ?? []);
    this.#cluster.score.trace = trace;
  }

  async play(): Promise<Outcome> {
    const cluster = this.#cluster;
    const beganMs = cluster.clock.now();
    cluster.start();
    const all = cluster.options.groups.map(({ name }) => name);
    if (!(await this.#served(all, BOOT_LIMIT_MS))) this.#broken('was never served');
    await this.#volumesWork();
    await this.#mirrorsHeal();
    if (this.#script.maintained) {
      setMode(cluster.leader() ?? cluster.machine('node1'), { kind: 'cluster' }, 'maintenance');
    }
    cluster.checkers.harm.isWatching = this.#script.harmless === true;
    await this.#safety();
    if (!this.#isBroken) this.#ask();
    if (!this.#isBroken) await this.#liveness();
    if (!this.#isBroken) await this.#calm();
    cluster.checkers.harm.isWatching = false;
    if (!this.#isBroken && cluster.options.witness) await this.#lastBlow(all);
    if (!this.#isBroken && this.#script.asks) await this.#tryPlan(all);
    const simulatedMs = cluster.clock.now() - beganMs;
    cluster.end();
    const { checkers, score, machines, violations, clock, handled } = cluster;
    const { effects, failovers, servedFailovers } = cluster;
    return {
      violations,
      simulatedMs,
      events: clock.fired + handled,
      faults: this.#faults,
      effects: effects.counts,
      failovers,
      servedFailovers,
      expulsions: cluster.expulsions,
      assignments: checkers.ownership.assignments,
      acknowledged: cluster.volumes.reduce(
        (sum, volume) => sum + volume.acknowledgements,
        checkers.records.acknowledgements,
      ),
      excusedMs: machines.reduce((sum, { excuse }) => sum + excuse.totalMs, this.#darkExcusedMs),
      score: (last) =>
        score.draw(
          machines.map(({ name }) => name),
          last,
        ),
    };
  }

  get #isBroken(): boolean {
    return this.#cluster.violations.length > 0;
  }

  async #safety(): Promise<void> {
    const { clock, clients, checkers } = this.#cluster;
    const beganMs = clock.now();
    const before = this.#epochs();
    for (const strike of this.#script.strikes) {
      clock.schedule(strike.atMs, () => this.#strike(strike));
    }
    const { moves, safetyMs } = this.#script;
    const servers = clients.map(({ servedBy }) => servedBy);
    const haveMoved = (): boolean => clients.every(({ servedBy }, i) => servedBy !== servers[i]);
    const isOver = await this.#pass(() => moves === true && haveMoved(), safetyMs);
    if (moves && !isOver) this.#broken(`is not served by another node within ${safetyMs} ms`);
    if (this.#script.unnoticed)
      checkers.unnoticed.judge({ beganMs, before, after: this.#epochs(), clients });
  }

  #strike(strike: Strike): void {
    const cluster = this.#cluster;
    if (this.#healed || this.#isBroken) return;
    const { name, begin } = faultNamed(strike.fault);
    const target = targetOf(cluster, strike);
    const { machine, other, group, amount } = target;
    const words = `${machine.name} ${other.name} ${group} ${amount} for ${strike.forMs} ms`;
    cluster.score.note(name, words);
    this.#faults[name] = (this.#faults[name] ?? 0) + 1;
    cluster.checkers.epochs.newCause();
    const end = begin(target);
    if (end === undefined) return;
    cluster.clock.schedule(strike.forMs, () => {
      if (this.#healed) return;
      cluster.score.note(name, `is over on ${machine.name}`);
      cluster.checkers.epochs.newCause();
      end();
    });
  }

  async #liveness(): Promise<void> {
    const cluster = this.#cluster;
    // Who is demoted counts for no majority, and may be by a command that is still on its way.
    const changed = this.#script.strikes.some(({ fault }) => CHANGES_OF_MEMBERS.includes(fault));
    const all = cluster.machines.map(({ name }) => name);
    const quorum = changed ? all : this.#script.quorum;
    cluster.score.note('liveness', `${quorum.join(', ')} are well from here on`);
    this.#healed = true;
    this.#heal(quorum);
    const groups = cluster.options.groups.map(({ name }) => name);
    if (await this.#served(groups, LIVE_LIMIT_MS)) return await this.#volumesWork(quorum);
    this.#broken(`is not served by ${quorum.join(', ')} within ${LIVE_LIMIT_MS} ms`);
  }

  async #calm(): Promise<void> {
    const cluster = this.#cluster;
    const names = cluster.machines.map(({ name }) => name);
    cluster.score.note('calm', 'everything is well from here on');
    this.#heal(names);
    const groups = cluster.options.groups.map(({ name }) => name);
    await this.#pass(() => false, SETTLE_MS + cluster.timeouts.leaseMs);
    await this.#volumesWork();
    await this.#membersSettle();
    if (!(await this.#served(groups, LIVE_LIMIT_MS))) this.#broken('is not served in the end');
    await this.#editsSettle();
    await this.#mirrorsHeal();
    const before = this.#epochs();
    await this.#pass(() => false, CALM_MS);
    const after = this.#epochs();
    if (before !== after) {
      cluster.report('calm', 'world', `groups move in calm weather: ${before} to ${after}`);
    }
    if (!(await this.#served(groups, CALM_MS))) this.#broken('is not served in calm weather');
    const daemon = cluster.leader()?.daemon;
    if (daemon == null) return;
    const { state } = daemon.driver.replica;
    const alerts = () => clusterStatus(daemon.runtime, 'simulated').verdict.dangers;
    cluster.checkers.history.judge({ ...state, history: cluster.history });
    for (const { name, target } of cluster.luns) {
      const { reservation, registrations } = target.inspect();
      const { members } = volumeOf(state, name) ?? {};
      if (members) cluster.checkers.reservations.judgeShared(name, members, registrations.values());
      const group = state.groups[name];
      if (group === undefined || group.owner === null) continue;
      const nexus = reservation?.holder ?? null;
      const holder = nexus === null ? null : { nexus, key: registrations.get(nexus) ?? 0n };
      const { owner, epoch } = group;
      const held = { group: name, owner, epoch, holder };
      cluster.checkers.reservations.judge(held);
      cluster.checkers.reservations.judgeOlderKeys(held, registrations.values(), alerts);
    }
  }

  /** An optional resource may be in its longest pause. */
  async #editsSettle(): Promise<void> {
    const why = (): string | undefined => {
      const { machines } = this.#cluster;
      const running = machines.map(({ name, kernel }) => ({
        host: name,
        commands: kernel?.running() ?? new Map(),
      }));
      const groups = Object.values(this.#cluster.leader()?.driver.replica.state.groups ?? {});
      return groups
        .filter(({ revision }) => revision > 1)
        .flatMap((group) => whyUnfollowed(group, running) ?? [])[0];
    };
    const limitMs = LIVE_LIMIT_MS + LONGEST_PAUSE_MS;
    if ((await this.#pass(() => why() === undefined, limitMs)) || this.#isBroken) return;
    this.#cluster.report('edits settle', 'world', why() ?? '');
  }

  /** No operator helps. A leg that has often failed may be in its longest pause. */
  async #mirrorsHeal(): Promise<void> {
    for (const mirror of this.#cluster.legs) {
      if (await this.#pass(() => mirror.isRedundant, 2 * LIVE_LIMIT_MS)) mirror.judgeLegs();
      else if (!this.#isBroken)
        this.#cluster.report('the mirror heals', 'world', `${mirror.group} has one leg`);
    }
  }

  async #membersSettle(): Promise<void> {
    const why = (): string | null => {
      const driver = this.#cluster.leader()?.driver;
      if (driver === undefined) return 'no node leads';
      return whyUnsettled(driver.raft.status(), driver.replica.state.members);
    };
    if ((await this.#pass(() => why() === null, LIVE_LIMIT_MS)) || this.#isBroken) return;
    this.#cluster.report('members settle', 'world', why() ?? '');
  }

  /** After all that has happened to it, the witness still stands in for a server. */
  async #lastBlow(groups: readonly string[]): Promise<void> {
    const { founders, options } = this.#cluster;
    founders[options.seed % founders.length]?.powerOff();
    if (!(await this.#served(groups, LIVE_LIMIT_MS))) this.#broken('is not served by one server');
    await this.#volumesWork([]);
  }

  /** Asks each node that is awake for `status` and `why`. */
  #ask(): void {
    const { machines, checkers, clock } = this.#cluster;
    this.#askedMs = clock.now();
    const statuses = machines
      .filter(({ isAwake }) => isAwake)
      .map(({ runtime }) => {
        const status = clusterStatus(runtime, 'simulated');
        checkers.answers.judgeWhy(status, snapshotOf(runtime));
        return status;
      });
    checkers.answers.judgeServed(statuses, clock.now());
  }

  /** Asks an owner what its death would cause, and then cuts its power. */
  async #tryPlan(groups: readonly string[]): Promise<void> {
    const { clients, checkers } = this.#cluster;
    const owner = this.#cluster.machine(clients[0]?.servedBy ?? '');
    const plan = whatIf(snapshotOf(owner.runtime), [`${owner.name} dies`]);
    owner.powerOff();
    if (!(await this.#served(groups, LIVE_LIMIT_MS))) this.#broken('is not served as planned');
    for (const { group, servedBy } of this.#isBroken ? [] : clients)
      checkers.answers.judgePlan(plan.ok ? plan.value.owners : {}, group, servedBy);
  }

  #epochs(): string {
    const { groups } = this.#cluster.options;
    return groups.map(({ name }) => `${name}/${this.#epochOf(name)}`).join(' ');
  }

  #epochOf(group: string): number {
    const epochs = this.#cluster.machines.map(
      ({ daemon }) => daemon?.driver.replica.state.groups[group]?.epoch ?? 0,
    );
    return Math.max(...epochs);
  }

  #heal(names: readonly string[]): void {
    const cluster = this.#cluster;
    for (const a of names) {
      for (const b of names) {
        for (const over of INTERCONNECTS) if (a !== b) cluster.network.healPath(a, b, over);
      }
    }
    // What is everybody's, or would make a lie of what the cluster can know.
    cluster.witness.heal();
    bringDataBack(cluster);
    for (const lun of cluster.luns) {
      lun.serviceMs = 1;
      if (lun.strangerThere) lun.strangerGoes();
    }
    for (const machine of cluster.machines) {
      machine.illness = { ...machine.illness, lyingMonitor: null, locksCut: false, board: 'works' };
    }
    for (const name of names) {
      const machine = cluster.machine(name);
      machine.undoRollback();
      repairOptional(machine);
      machine.illness = healthy();
      Object.assign(machine.log, { syncMs: 1, nextFails: 'no' });
      if (machine.log.full) machine.setLogFull(false);
      cluster.san.heal(name);
      for (const legs of cluster.legs) legs.heal(name);
      machine.setSlow(0);
      machine.continueDaemon();
      machine.thaw();
      machine.powerOn();
      machine.start();
    }
    this.#everybodyOnline(names);
    // What operators asked before may still be on its way: after its deadline it is not repeated.
    cluster.clock.schedule(3_000, () => this.#everybodyOnline(names));
  }

  #everybodyOnline(names: readonly string[]): void {
    const cluster = this.#cluster;
    // Whoever has left can ask for nothing, and neither can a leader that stalls.
    const well = names.map((name) => cluster.machine(name)).filter(({ isAwake }) => isAwake);
    const leader = well.find(({ daemon }) => daemon?.driver.raft.role === 'leader');
    const via = leader ?? cluster.machine(names[0] ?? 'node1');
    for (const { name: node } of cluster.machines) {
      // Its operator may never have heard that it was admitted.
      if (via.daemon?.driver.replica.state.members[node] && !cluster.isAdmitted(node))
        cluster.admit(node);
      setMode(via, { kind: 'node', node }, 'online');
      setRole(via, node, 'voter');
    }
    for (const { name: group } of cluster.options.groups) {
      setMode(via, { kind: 'group', group }, 'online');
    }
    for (const { name } of cluster.volumes) setVolumeMode(via, name, 'online');
    if (!this.#script.maintained) setMode(via, { kind: 'cluster' }, 'online');
    declareRepaired(via);
  }

  /** A request that was sent from now on is acknowledged, for each group. */
  #served(groups: readonly string[], limitMs: Millis): Promise<boolean> {
    const { clock, clients } = this.#cluster;
    const fromMs = clock.now();
    return this.#pass(
      () => clients.every(({ group, servedMs }) => !groups.includes(group) || servedMs >= fromMs),
      limitMs,
    );
  }

  /**
   * The programs on every node make progress from now on. While only `healed` are well, a cut link may keep one of them
   * out. Then one node must make progress, and so must each healed node that has a mount.
   */
  async #volumesWork(healed?: readonly string[]): Promise<void> {
    const { clock, volumes } = this.#cluster;
    const fromMs = clock.now();
    for (const volume of volumes) {
      const late = (): readonly string[] => {
        const idle = volume.idleSince(fromMs);
        if (healed === undefined || idle.length === volume.setting.nodes.length) return idle;
        return idle.filter((node) => healed.includes(node) && volume.on(node) !== undefined);
      };
      if ((await this.#pass(() => late().length === 0, LIVE_LIMIT_MS)) || this.#isBroken) continue;
      for (const node of late())
        volume.report('every node writes again', node, volume.describe(node));
    }
  }

  async #pass(holds: () => boolean, limitMs: Millis): Promise<boolean> {
    const { clock } = this.#cluster;
    const endMs = clock.now() + limitMs;
    while (clock.now() < endMs && !this.#isBroken) {
      if (holds()) return true;
      await clock.advance(Math.min(STEP_MS, endMs - clock.now()));
      if (this.#script.asks && clock.now() >= this.#askedMs + ASK_EVERY_MS) this.#ask();
      for (const { kernel, isFrozen, darkExcuse } of this.#cluster.machines) {
        const shows = kernel !== null && kernel.addresses.size + kernel.volumes.size > 0;
        if (shows && !isFrozen && darkExcuse.holds) this.#darkExcusedMs += STEP_MS;
      }
    }
    return holds();
  }

  #broken(words: string): void {
    const { clients } = this.#cluster;
    if (this.#isBroken) return;
    const groups = clients.map(({ group, servedMs }) => `${group} last at ${servedMs.toFixed(0)}`);
    this.#cluster.report('liveness', 'world', `${words} (${groups.join(', ')})`);
  }
}
