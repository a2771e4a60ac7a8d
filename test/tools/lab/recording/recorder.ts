/**
 * Records a cluster all the time: the daemons' logs, the frames on the public network, the stamps on the LUNs, and
 * samples of the machines and of `status`. It judges nothing. Each `take` hands over what has come since the last one,
 * so nothing falls between two rounds.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { ClusterStatus, GroupStatus } from '../../../../src/operator/api/operator.ts';
import { Watch } from '../clients.ts';
import type { FailoverLab } from '../failover-lab.ts';
import { Landings } from './landings.ts';
import { type LogEntry, LogTail } from './log-tail.ts';
import { type Observation, observe } from './observer.ts';
import {
  type Assignment,
  type Landing,
  nodeNumber,
  type Recording,
  type StatusSample,
  type Takeover,
  type WatchedGroup,
} from './record.ts';

const READ_EVERY_MS = 5;
/** A question takes the only CPU of a guest from its daemon, so guests are asked less often. */
const SAMPLE_EVERY_MS = {
  native: { status: 500, machines: 1_500 },
  kernel: { status: 2_000, machines: 8_000 },
};

export class Recorder {
  readonly groups: readonly WatchedGroup[];
  /** Of the current round, so far. */
  readonly log: LogEntry[] = [];
  readonly landings: Landing[] = [];
  readonly #all: FailoverLab;
  readonly #observations: Observation[] = [];
  readonly #statuses: StatusSample[] = [];
  readonly #assignments = new Map<number, Assignment>();
  readonly #end = new AbortController();
  readonly #tails: readonly LogTail[];
  readonly #disks: readonly Landings[];
  readonly #watch: Watch;
  #loops: Promise<unknown> = Promise.resolve();
  #fromAt = Date.now();
  /** What has ended one of the loops. The record then has a gap. */
  #failure: unknown;

  private constructor(all: FailoverLab, groups: readonly WatchedGroup[]) {
    const { lab } = all;
    this.#all = all;
    this.groups = groups;
    this.#tails = lab.nodes.map((node) => new LogTail(node, 'start'));
    const stamped = groups.flatMap(({ luns, hasStamper }) => (hasStamper ? luns : []));
    this.#disks = stamped.map((lun) => new Landings(lab, lun));
    this.#watch = new Watch(lab, ...groups.flatMap(({ addresses }) => addresses));
  }

  /** Start it while the groups are served. Whoever starts it stops it. */
  static async start(all: FailoverLab, groups: readonly WatchedGroup[]): Promise<Recorder> {
    const recorder = new Recorder(all, groups);
    await recorder.#watch.ready;
    recorder.#begin();
    return recorder;
  }

  async stop(): Promise<void> {
    this.#end.abort();
    await this.#loops;
    this.#watch.stop();
    for (const disk of this.#disks) disk.close();
  }

  /** The frames of the current round, so far. */
  get heard(): Recording['heard'] {
    return this.#watch.heard;
  }

  /** Ordered by epoch. */
  get assignments(): readonly Assignment[] {
    return [...this.#assignments.values()].sort((a, b) => a.epoch - b.epoch);
  }

  /** Looks at the machines now, and keeps that. */
  async observe(limitMs?: number): Promise<Observation> {
    const luns = 1 + Math.max(-1, ...this.groups.flatMap((group) => group.luns));
    const observation = await observe(this.#all.lab, luns, limitMs);
    this.#observations.push(observation);
    return observation;
  }

  /** Asks a node for its status now, and keeps what that says of the groups. */
  async status(node: number): Promise<ClusterStatus | undefined> {
    const status = await this.#all.status(node);
    const at = Date.now();
    for (const group of status?.quorate ? status.groups : []) {
      const owner = group.owner === null ? null : nodeNumber(group.owner);
      this.#statuses.push({ at, node, group: group.group, says: wordOf(group), owner });
    }
    return status;
  }

  /** @throws what has interrupted the recording, if anything has */
  async take(): Promise<Omit<Recording, 'stalls'>> {
    if (this.#failure !== undefined) throw this.#failure;
    const { lab, timeouts, hasWitness } = this.#all;
    const takeovers = await this.#takeovers();
    await this.#watch.catchUp();
    const [fromAt, toAt] = [this.#fromAt, Date.now()];
    const recording = {
      fromAt,
      toAt,
      nodes: lab.nodes.map(({ id }) => id),
      hasWitness,
      isRouted: lab.router !== undefined,
      timeouts,
      groups: this.groups,
      journal: lab.journal.since(fromAt),
      log: this.log.splice(0),
      assignments: this.assignments,
      heard: this.#watch.heard.splice(0),
      landings: this.landings.splice(0),
      takeovers,
      observations: this.#observations.splice(0),
      statuses: this.#statuses.splice(0),
    };
    this.#beginRound(toAt);
    return recording;
  }

  #begin(): void {
    // What has happened so far only tells who the owners are.
    this.#read();
    this.log.length = 0;
    this.landings.length = 0;
    this.#beginRound(Date.now());
    const { nodes, kind } = this.#all.lab;
    const { status, machines } = SAMPLE_EVERY_MS[kind];
    this.#loops = Promise.all([
      this.#repeat(READ_EVERY_MS, () => this.#read()),
      this.#repeat(machines, () => this.observe()),
      ...nodes.map(({ id }) => this.#repeat(status * nodes.length, () => this.status(id))),
    ]);
  }

  #beginRound(at: number): void {
    this.#fromAt = at;
    const inForce = new Map(this.assignments.map((assignment) => [assignment.group, assignment]));
    this.#assignments.clear();
    for (const assignment of inForce.values()) this.#assignments.set(assignment.epoch, assignment);
  }

  async #repeat(everyMs: number, work: () => unknown): Promise<void> {
    const { signal } = this.#end;
    try {
      for (; !signal.aborted; await pause(everyMs, undefined, { signal })) await work();
    } catch (error) {
      if (!signal.aborted) this.#failure = error;
    }
  }

  #read(): void {
    for (const entry of this.#tails.flatMap((tail) => tail.read())) {
      this.log.push(entry);
      if (entry.event === 'history: assigned') this.#noteAssignment(entry);
    }
    this.landings.push(...this.#disks.flatMap((disk) => disk.look()));
  }

  /** Each node logs an assignment, and a new daemon logs the old ones again. */
  #noteAssignment({ at, facts }: LogEntry): void {
    const [group, epoch] = [String(facts['group']), Number(facts['epoch'])];
    const isKnown = this.assignments.some((old) => old.group === group && old.epoch >= epoch);
    if (isKnown || !this.groups.some(({ name }) => name === group)) return;
    this.#assignments.set(epoch, { group, epoch, node: nodeNumber(String(facts['node'])), at });
  }

  /** Only the history has the times on an owner's own clock. It is replicated, but a node may lag behind or be away. */
  async #takeovers(): Promise<readonly Takeover[]> {
    if (this.#disks.length === 0) return [];
    const answers = await Promise.all(this.#all.lab.nodes.map(({ id }) => this.#all.history(id)));
    const starts = answers.flat().filter(({ event }) => event === 'serving');
    const byEpoch = new Map(starts.map((line) => [line.epoch, line]));
    return [...byEpoch.values()].flatMap(({ group, epoch, timings }) => {
      const fences = timings.filter(({ phase }) => phase === 'fence');
      const ends = fences.map(({ startedMs, durationMs }) => startedMs + durationMs);
      return group === null || ends.length === 0
        ? []
        : { group, epoch, guestMs: Math.max(...ends) };
    });
  }
}

type Resource = GroupStatus['resources'][number];

export function wordOf({ served, stalled, resources }: GroupStatus): StatusSample['says'] {
  if (!served) return 'not-served';
  const works = (resource: Resource) =>
    resource.state === 'started' || needsFsck(resource) || isShadowed(resource);
  return stalled === undefined && resources.every(works) ? 'served' : 'troubled';
}

/** Another server answers the local clients on the owner. That says nothing about the floating address. */
export const isShadowed = ({ code }: Resource): boolean => code === 'SERVICE_SHADOWED';

/** ext4 remembers an error until `e2fsck` has run. That says nothing about the service at this moment. */
export const needsFsck = ({ code }: Resource): boolean => code === 'FILESYSTEM_HAS_ERRORS';
