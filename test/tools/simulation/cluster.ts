/**
 * A whole cluster in one process under one virtual clock: machines, interconnects, storage network,
 * shared disks, clients, and the checkers that watch all of it. One seed, one history. What runs is
 * production's: driver, planner, executor, takeover, defence, lease, guardian, monitors, Raft.
 */

import type { Member } from '../../../src/cluster/definition.ts';
import type { HistoryEntry } from '../../../src/cluster/state.ts';
import {
  DEFAULT_TIMEOUTS,
  type DerivedTimeouts,
  deriveTimeouts,
} from '../../../src/cluster/timing.ts';
import type { NodeConfig } from '../../../src/config/types.ts';
import type { News } from '../../../src/daemon/effects.ts';
import type { Runtime } from '../../../src/daemon/runtime.ts';
import type { Step } from '../../../src/daemon/world.ts';
import type { GuardianEvidence } from '../../../src/lease/guardian/messages.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { Epoch, Interconnect, Millis } from '../../../src/lib/ids.ts';
import { type Random, seededRandom } from '../../../src/lib/random.ts';
import type { Notify, VolumePort } from '../../../src/volume/port.ts';
import type { AgentOptions, Agents } from './agents.ts';
import { Checkers } from './checkers/index.ts';
import type { Act } from './checkers/lease.ts';
import { Client } from './client.ts';
import { groupOf, volumeOf } from './definitions.ts';
import { Effects } from './effects.ts';
import type { LedgerFile } from './ledger.ts';
import { epochOf, Lun } from './lun.ts';
import { Machine } from './machine.ts';
import type { SimulatedLegs } from './mirror/legs.ts';
import { SimulatedMirror } from './mirror/mirror.ts';
import type { GroupMount } from './mount.ts';
import { SimulatedNetwork } from './network.ts';
import { olderFounding } from './older-founding.ts';
import { SimulatedDatabase } from './replica/database.ts';
import { lengthenGrants, type Sabotage } from './sabotage.ts';
import { San } from './san.ts';
import { Score } from './score.ts';
import type { Setting } from './script.ts';
import type { SimulatedData } from './service-agent.ts';
import { SimulatedTcp } from './tcp.ts';
import { VirtualClock } from './virtual-clock.ts';
import { SimulatedVolumes } from './volume/port.ts';
import { Volume } from './volume/volume.ts';
import { SimulatedWitness, WITNESS_ADDRESS } from './witness.ts';
import type { Parts } from './world.ts';

export const INTERCONNECTS = ['ic1', 'ic2'] as const;

export type Violation = {
  readonly atMs: number;
  readonly rule: string;
  readonly node: string;
  readonly words: string;
};

const CLUSTER_ID = 'simulated';
const SHORT_LEASE_MS: Millis = 300;
const MOST_VIOLATIONS = 10;

export class Cluster {
  readonly clock = new VirtualClock({ together: true });
  readonly effects = new Effects();
  readonly options: Setting;
  readonly interconnects: readonly Interconnect[];
  /** Of the nodes' files. */
  readonly timeouts: DerivedTimeouts;
  longestDetectionMs = DEFAULT_TIMEOUTS.detectionMs;
  readonly random: Random;
  readonly sabotage: ReadonlySet<Sabotage>;
  readonly network: SimulatedNetwork;
  readonly san: San;
  readonly witness: SimulatedWitness;
  readonly score = new Score(this.clock);
  readonly violations: Violation[] = [];
  readonly checkers: Checkers;
  readonly machines: readonly Machine[];
  readonly luns: readonly Lun[];
  readonly volumes: readonly Volume[];
  readonly mirrors: readonly SimulatedMirror[];
  readonly databases: readonly SimulatedDatabase[];
  /** The mirrors and the replicated databases. */
  readonly legs: readonly SimulatedLegs[];
  readonly clients: readonly Client[];
  readonly tcp = new SimulatedTcp(this);
  /** By group: the data in the directory of its service. Missing: there are none. */
  readonly serviceData = new Map<string, SimulatedData>();
  /** By group: the data that a fault has taken out of that directory. */
  readonly dataPutAside = new Map<string, SimulatedData>();
  /** Every committed line. The nodes keep only the newest ones. */
  readonly history: HistoryEntry[] = [];
  /** Events that the drivers of all machines have handled. */
  handled = 0;
  failovers = 0;
  expulsions = 0;
  /** How far the wall clocks of all machines are from the true time. */
  wallSkewMs: Millis = 0;
  /** The operator replaces one machine at a time. */
  isReplacing = false;
  /** Failovers after which a client was served. */
  servedFailovers = 0;
  readonly #failedOver = new Set<Epoch>();
  #committedIndex = 0;
  readonly #admitted = new Set<string>();
  readonly #configs = new Map<string, NodeConfig>();

  constructor(options: Setting, sabotage: readonly Sabotage[] = []) {
    this.options = options;
    this.interconnects = options.oneInterconnect ? INTERCONNECTS.slice(0, 1) : INTERCONNECTS;
    this.timeouts = deriveTimeouts({
      ...DEFAULT_TIMEOUTS,
      leaseMs: options.leaseMs ?? SHORT_LEASE_MS,
    });
    this.sabotage = new Set(sabotage);
    this.random = seededRandom(options.seed);
    const fork = (): Random => seededRandom(this.random.below(2 ** 31));
    const { clock, effects } = this;
    const gatherMs = options.gatherMs ?? 0;
    this.network = new SimulatedNetwork({ clock, random: fork(), gatherMs, effects });
    this.san = new San(clock, fork(), effects);
    this.witness = new SimulatedWitness(this.san);
    this.checkers = new Checkers((...what) => this.report(...what), this.timeouts);
    const withDisks = options.groups.filter(
      ({ volume, mirror, replicated }) => volume === undefined && !mirror && !replicated,
    );
    const luns = withDisks.map(({ name, paths, target, queues = true }) => {
      const ignoreExisting = this.sabotage.has('register-and-ignore');
      const common = { clock, random: fork(), ignoreExisting, effects };
      const landed: Lun['options']['landed'] = (lun, { nexus, data }) => {
        this.checkers.lateWrites.landed(lun, nexus, epochOf(data));
      };
      const changed: Lun['options']['changed'] = (lun, nexus, command) => {
        if (lun.strangerThere) {
          this.checkers.strangers.judge(lun.name, nexus, command, lun.strangersKeyIsThere);
        }
        this.judgeMounts(lun.name);
      };
      return new Lun({ ...common, name, paths, target, queues, landed, changed });
    });
    this.machines = options.clockRates.map(
      (rate, i) => new Machine(this, `node${i + 1}`, i + 1, rate),
    );
    this.clients = options.groups.map(({ name }) => new Client(this, name, fork()));
    this.volumes = (options.volumes ?? []).map((volume) => new Volume(this, volume, fork()));
    this.mirrors = options.groups
      .filter(({ mirror }) => mirror)
      .map(({ name }) => new SimulatedMirror(this, name, fork()));
    this.databases = options.groups
      .filter(({ replicated }) => replicated)
      .map(({ name }) => new SimulatedDatabase(this, name, fork()));
    this.legs = [...this.mirrors, ...this.databases];
    this.luns = [...luns, ...this.volumes.map(({ lun }) => lun)];
  }

  start(): void {
    for (const { name } of this.founders) this.#admitted.add(name);
    for (const machine of this.options.foundedByOlder ? this.founders : [])
      machine.log = machine.log.copy(olderFounding(this.configOf(machine.name)));
    for (const machine of this.machines) machine.powerOn();
    for (const client of this.clients) client.start();
    for (const legs of this.legs) void legs.create();
    this.tcp.start();
  }

  end(): void {
    for (const client of this.clients) client.stop();
    this.tcp.stop();
    for (const machine of this.machines) machine.end();
  }

  get founders(): readonly Machine[] {
    const { clockRates, spares = 0 } = this.options;
    return this.machines.slice(0, clockRates.length - spares);
  }

  /** A member, or what was one: before that there is no daemon to start. */
  isAdmitted(name: string): boolean {
    return this.#admitted.has(name);
  }

  /** A spare is a member from now on, and starts. */
  admit(name: string): void {
    this.#admitted.add(name);
    this.machine(name).powerOn();
  }

  /** A new machine starts with the members that `holdfast join` has written into its file. */
  replace(name: string, members: readonly Member[]): void {
    this.#configs.set(name, { ...this.configOf(name), members, invited: true, groups: [] });
    this.machine(name).replace();
  }

  machine(name: string): Machine {
    return assertDefined(
      this.machines.find((machine) => machine.name === name),
      name,
    );
  }

  volume(name: string): Volume {
    return assertDefined(
      this.volumes.find((volume) => volume.name === name),
      name,
    );
  }

  volumeUnder(group: string): Volume | undefined {
    return this.volumes.find(({ files }) => files.includes(group));
  }

  mirrorUnder(group: string): SimulatedMirror | undefined {
    return this.mirrors.find((mirror) => mirror.group === group);
  }

  databaseUnder(group: string): SimulatedDatabase | undefined {
    return this.databases.find((database) => database.group === group);
  }

  legsUnder(group: string): SimulatedLegs | undefined {
    return this.legs.find((legs) => legs.group === group);
  }

  /** How far the takeovers of the group's storage have come. */
  #fenceOf(group: string): Pick<Lun, 'takenBy' | 'unfencedSince'> {
    const takenBy = this.legsUnder(group)?.checker.takenBy;
    return takenBy === undefined ? this.lun(group) : { takenBy, unfencedSince: null };
  }

  /** The agents of a daemon that starts. A subclass may replace them. */
  agentsOf(standard: Agents, _options: AgentOptions): Agents {
    return standard;
  }

  /** The runtime is about to start. */
  daemonStarts(runtime: Runtime): void {
    if (this.sabotage.has('long-lease')) lengthenGrants(runtime);
  }

  openVolumes(parts: Parts, notify: Notify): VolumePort {
    return new SimulatedVolumes(parts, notify);
  }

  /** The disk that a group writes to. */
  lun(name: string): Lun {
    return assertDefined(
      this.luns.find((lun) => lun.name === name) ?? this.volumeUnder(name)?.lun,
      name,
    );
  }

  readonly report = (rule: string, node: string, words: string): void => {
    if (this.violations.length >= MOST_VIOLATIONS) return;
    this.violations.push({ atMs: this.clock.now(), rule, node, words });
    this.score.note(node, `VIOLATION of "${rule}": ${words}`);
  };

  configOf(node: string): NodeConfig {
    const made = this.#configs.get(node);
    if (made !== undefined) return made;
    const { options } = this;
    const isFounder = this.founders.some(({ name }) => name === node);
    const founders = this.founders.map(({ number }) => this.memberOf(number));
    const joined = isFounder ? {} : { invited: true };
    const members = isFounder ? founders : [...founders, this.memberOf(this.machine(node).number)];
    const { detectionMs, leaseMs } = this.timeouts;
    const nodes = this.machines.map(({ name }) => name);
    const { defaults = false } = options;
    const groups = options.groups.map((group, i) =>
      groupOf(group, {
        preferred: this.#wanted(i),
        nodes,
        address: `10.3.0.${i + 1}/16`,
        defaults,
      }),
    );
    const volumes = options.volumes?.map((volume) => volumeOf(volume, defaults));
    const config: NodeConfig = {
      clusterId: CLUSTER_ID,
      node,
      dataDirectory: '/nowhere',
      socketPath: '/nowhere/holdfast.sock',
      timeouts: { detectionMs, leaseMs },
      interconnects: this.interconnects,
      members,
      ...joined,
      witness: options.witness ? WITNESS_ADDRESS : undefined,
      groups: isFounder ? groups : [],
      ...(isFounder && volumes ? { volumes } : {}),
    };
    this.#configs.set(node, config);
    return config;
  }

  memberOf(number: number): Member {
    const member = memberOf(number);
    const used = Object.entries(member.addresses).filter(([over]) =>
      this.interconnects.includes(over),
    );
    return { ...member, addresses: Object.fromEntries(used) };
  }

  /** Where the group would like to run. */
  #wanted(group: number): readonly string[] {
    if (this.options.together !== true) return [`node${group + 1}`];
    return this.founders.map(({ name }) => name);
  }

  /** A datagram to every machine, over every interconnect. */
  publish(from: string, evidence: GuardianEvidence): void {
    for (const machine of this.machines) {
      if (machine.name === from) {
        this.clock.schedule(0.1, () => machine.hear(evidence));
        continue;
      }
      for (const over of this.interconnects) {
        this.network.datagram(from, machine.name, over, () => {
          if (!machine.isFrozen) machine.hear(evidence);
        });
      }
    }
  }

  leader(): Machine | null {
    return (
      this.machines.find(({ daemon }) => daemon !== null && daemon.driver.raft.role === 'leader') ??
      null
    );
  }

  /** Who owns the group, as the best informed node has it. */
  owner(group: string): Machine | null {
    let best: { readonly owner: string | null; readonly epoch: number } | null = null;
    for (const { daemon } of this.machines) {
      const known = daemon?.driver.replica.state.groups[group];
      if (known !== undefined && known.epoch >= (best?.epoch ?? 0)) best = known;
    }
    return best?.owner == null ? null : this.machine(best.owner);
  }

  /** Who shows most groups to clients; null: nobody shows any. */
  busiest(): Machine | null {
    const shown = (machine: Machine): number =>
      this.options.groups.filter(({ name }) => machine.kernel?.answers(`${name}/ip`) === true)
        .length;
    const most = this.machines.map((machine) => ({ machine, count: shown(machine) }));
    const [first] = most.toSorted((a, b) => b.count - a.count);
    return first === undefined || first.count === 0 ? null : first.machine;
  }

  /** Who answers for the address of a group now. */
  answering(group: string): readonly Machine[] {
    return this.machines.filter(({ kernel }) => kernel?.answers(`${group}/ip`) === true);
  }

  /** Where the application of a group runs now. */
  running(group: string): readonly Machine[] {
    return this.machines.filter(
      ({ kernel }) =>
        kernel?.clock.frozen === false && kernel.applications.get(`${group}/app`)?.isRunning,
    );
  }

  recorded(machine: Machine, { event }: Step): void {
    if (event.kind === 'turn-ended' || event.kind === 'deadline' || event.kind === 'beat') return;
    this.handled += 1;
    machine.handles();
    const { name } = machine;
    if (event.kind === 'heartbeat') machine.heard(event.heartbeat);
    if (event.kind === 'lease-round-reply') this.checkers.lease.answered(name, event);
    // A leader's request to itself does not pass the mesh, and arrives at once.
    if (event.kind === 'lease-round' && event.from === name) {
      this.checkers.lease.asked(name, event, machine.hostNow);
    }
    if (event.kind === 'marked') machine.darkExcuse.markedBy(event.node);
    if (event.kind === 'dark-poll-reply' && event.from === name)
      this.machine(event.node).darkExcuse.reportedBy(machine);
  }

  heard(machine: Machine, news: News): void {
    if (news.kind === 'local') {
      const { group, epoch, state, detail } = news;
      this.score.note(machine.name, `${group}/${epoch} ${state} ${detail}`);
    } else if (news.kind === 'leadership') {
      if (news.leader === machine.name) this.score.note(machine.name, `leads term ${news.term}`);
    } else if (news.kind === 'applied') {
      const { timing } = news.after;
      if (timing !== null) {
        this.checkers.timeouts.applied(timing, this.clock.now());
        this.longestDetectionMs = Math.max(this.longestDetectionMs, timing.inForce.detectionMs);
        this.checkers.lease.allow(timing.inForce.leaseMs);
      }
      const before = this.checkers.ownership.assignments;
      this.checkers.ownership.applied(machine.name, news.index, news.before, news.after);
      this.checkers.placement.told(news.history);
      if (this.checkers.ownership.assignments > before) this.#assigned(news);
      if (news.index > this.#committedIndex) this.#committed(news);
    }
  }

  acted(machine: Machine, act: Act): void {
    const { name, hostNow: now, isExcused, slowMs } = machine;
    const isOfProcess = ['append', 'acknowledge', 'resume-application'].includes(act.what);
    if (isOfProcess && this.#stopsUnseen(machine, act.group)) return;
    this.checkers.lease.act(name, act, { now, isExcused, slowMs });
  }

  /**
   * P5: applications that their own disk fences may stop gracefully without a lease, behind a blocked address. One that
   * was not told to stop may run only while its whole group stops, and after another one was told.
   */
  #stopsUnseen({ kernel, daemon }: Machine, group: string): boolean {
    const setting = this.options.groups.find(({ name }) => name === group);
    const isDiskFenced = setting?.volume === undefined && !setting?.policy?.waitsForLease;
    const told = [...(kernel?.applications ?? [])].flatMap(([key, { isStopping, isRunning }]) =>
      key.startsWith(`${group}/`) && (isStopping || isRunning) ? [isStopping] : [],
    );
    const isGroupStopping = daemon?.driver.groups.owned(group)?.run.phase === 'stopping';
    const isStopping = told.includes(true) && (isGroupStopping || !told.includes(false));
    return isDiskFenced && isStopping && kernel?.answers(`${group}/ip`) === false;
  }

  /**
   * P4: a database that its own disk fences may start beside the one of the old owner, as long as this machine
   * does not answer on the address.
   */
  #startsUnseen({ kernel, daemon }: Machine, group: string): boolean {
    const setting = this.options.groups.find(({ name }) => name === group);
    const isDiskFenced = setting?.volume === undefined && !setting?.policy?.waitsForLease;
    const hasServed = daemon?.driver.groups.owned(group)?.run.hasServed ?? true;
    const isUnseen = !hasServed && kernel?.answers(`${group}/ip`) === false;
    return setting?.service === true && isDiskFenced && isUnseen;
  }

  /** Something of the group can be seen on one more machine. */
  shown(group: string): void {
    this.#judgeVisible(group);
    if (!this.options.groups.some(({ name, powerFence }) => name === group && powerFence)) return;
    const alive = this.machines.filter(
      ({ kernel }) => kernel?.applications.get(`${group}/app`)?.isAlive,
    );
    this.checkers.power.alive(
      group,
      alive.map(({ name }) => name),
    );
  }

  mounted(machine: Machine, group: string, mount: GroupMount): void {
    const lun = this.#fenceOf(group);
    // A machine that was frozen hears of its mount when another one has the disk: it owns nothing.
    if (mount.epoch < lun.takenBy) return;
    if (lun.unfencedSince === null) {
      this.checkers.records.mounted(group, machine.name, mount.records);
    } else this.checkers.records.forget(group);
    this.judgeMounts(group);
  }

  /** A client of the group has its acknowledgement from this owner. */
  served(group: string, epoch: Epoch, host: string): void {
    this.checkers.history.served(group, epoch, host);
    this.checkers.answers.served(group, host);
    if (this.#failedOver.delete(epoch)) this.servedFailovers += 1;
  }

  /** What readers were shown as durable is as good as acknowledged; an owner of old shows nothing. */
  wasRead(group: string, mount: LedgerFile, records: readonly string[]): void {
    const lun = this.#fenceOf(group);
    if (mount.epoch < lun.takenBy || lun.unfencedSince !== null) return;
    for (const record of records) this.checkers.records.shown(group, record);
  }

  takenOver(group: string, epoch: Epoch): void {
    const lun = this.lun(group);
    // A disk that has forgotten everybody gives itself to an epoch of old as well, until the newest takes it again.
    if (lun.unfencedSince !== null && epoch < lun.takenBy) return;
    lun.takenBy = Math.max(lun.takenBy, epoch);
    // What was acknowledged while nothing guarded the disk may have been written over by an owner of old.
    if (lun.unfencedSince !== null) this.checkers.records.forget(group);
    lun.unfencedSince = null;
  }

  judgeMounts(group: string): void {
    // An old owner keeps its mount of a mirror, whose writes are held.
    if (this.legsUnder(group) !== undefined) return;
    const { target } = this.lun(group);
    const { reservation, registrations } = target.inspect();
    const mounts = this.machines.flatMap(({ name, kernel }) => {
      const mount = kernel?.mounts.get(group);
      if (kernel === null || mount?.isWritable !== true || kernel.clock.frozen) return [];
      const nexuses = this.lun(group).options.paths.map((path) => `${name}:${path}`);
      const canWrite = nexuses.some(
        (nexus) =>
          reservation === null ||
          reservation.holder === nexus ||
          (reservation.type === 5 && registrations.has(nexus)),
      );
      return [{ host: name, canWrite }];
    });
    if (this.lun(group).unfencedSince === null) this.checkers.mounts.judge(group, mounts);
  }

  /** An awake machine that can tell gets through to it, so it can find out that its clock stalled. */
  hearsInformant(machine: Machine): boolean {
    const { heartbeatMs } = machine.daemon?.driver.config.timeouts ?? this.timeouts;
    const informants = this.machines.filter(
      (other) =>
        other !== machine &&
        other.isAwake &&
        machine.standstills.showAgainst(other.standstills, heartbeatMs) &&
        this.interconnects.some((over) => this.#isHeard(other, machine, over)),
    );
    if (informants.some(({ name, driver }) => machine.standstills.knows(name, driver.incarnation)))
      return true;
    // The clock of a new daemon shows nothing. Only the end of the last old connection voids the lease.
    // A new daemon that owns the group shows its newer epoch as well, but the checker does not demand that.
    return informants.length > 0 && !this.#keepsOldConnection(machine, informants);
  }

  /** A connection still seems open to `machine` unless one of the `restarted` peers is heard in its place. */
  #keepsOldConnection(machine: Machine, restarted: readonly Machine[]): boolean {
    const seemsOpen = (other: Machine, over: Interconnect) =>
      machine.daemon?.mesh.speaksTo(other.name, over) === true &&
      !(restarted.includes(other) && this.#isHeard(other, machine, over));
    return this.machines.some((other) => this.interconnects.some((over) => seemsOpen(other, over)));
  }

  /** Over a connection that is there; a new one needs both directions. */
  #isHeard(speaker: Machine, listener: Machine, over: Interconnect): boolean {
    const isFair = (from: Machine, to: Machine): boolean =>
      this.network.isFair(from.name, to.name, over);
    const isOpen = speaker.daemon?.mesh.speaksTo(listener.name, over) === true;
    return isFair(speaker, listener) && (isOpen || isFair(listener, speaker));
  }

  thawed(excusedMs: Millis): void {
    for (const { name } of this.options.groups) {
      this.#judgeVisible(name);
      this.judgeMounts(name);
    }
    this.judgeAfter(excusedMs);
  }

  /** Judges what clients can see when an excuse has ended. */
  judgeAfter(excusedMs: Millis): void {
    this.clock.schedule(excusedMs + 1, () => {
      for (const { name } of this.options.groups) this.#judgeVisible(name);
    });
  }

  #committed({ index, history, after }: Extract<News, { kind: 'applied' }>): void {
    this.#committedIndex = index;
    this.checkers.lease.committed(after, (node) => this.machine(node).hostNow);
    this.checkers.claims.committed(Object.values(after.groups));
    for (const legs of this.legs) legs.committed(after);
    this.history.push(...history);
    for (const line of history) {
      this.checkers.power.committed(line);
      this.checkers.epochs.committed(line, { now: this.clock.now(), nodes: this.machines.length });
      this.checkers.serviceData.committed(line);
      this.checkers.harm.committed(line);
      if (line.event.startsWith('mirror-'))
        this.score.note('log', `${line.group} ${line.event} ${line.node} ${line.detail}`);
    }
    for (const line of history.filter(({ volume }) => volume)) {
      const { volume, generation, event, node, detail } = line;
      if (event === 'volume-expelled') this.expulsions += 1;
      this.score.note('log', `${volume}/${generation} ${event} ${node ?? ''} ${detail}`);
    }
  }

  #assigned({ after }: Extract<News, { kind: 'applied' }>): void {
    const entry = after.history.findLast(({ event }) => event === 'assigned');
    if (entry === undefined) return;
    const { group, epoch, node, reason } = entry;
    if (reason === 'failover') {
      this.failovers += 1;
      this.#failedOver.add(epoch);
    }
    this.score.note('log', `${group}/${epoch} is given to ${node} (${reason})`);
  }

  #judgeVisible(group: string): void {
    const { visible } = this.checkers;
    visible.address(
      `${group}/ip`,
      this.answering(group).map((machine) => ({
        host: machine.name,
        isExcused: machine.mayAnswer(group),
      })),
    );
    const second = `${group}/second`;
    visible.address(
      second,
      this.machines
        .filter(({ kernel }) => kernel?.answers(second))
        .map((machine) => ({ host: machine.name, isExcused: machine.mayAnswer(group) })),
    );
    visible.application(
      `${group}/app`,
      this.running(group).map((machine) => ({
        host: machine.name,
        isExcused:
          machine.isExcused ||
          machine.darkExcuse.coversApplication(group) ||
          this.#stopsUnseen(machine, group) ||
          this.#startsUnseen(machine, group),
      })),
    );
  }
}

export function memberOf(number: number): Member {
  const addresses = { ic1: `10.1.0.${number}:7100`, ic2: `10.2.0.${number}:7100` };
  return { node: `node${number}`, number, peerId: `peer-node${number}`, addresses };
}
