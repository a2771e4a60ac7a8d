/**
 * One volume as the whole world sees it: its disk, its mounts on all machines, and its checkers.
 * A file is a chain of lines, so one number in a block names its whole content.
 */
import { volumeOf } from '../../../../src/cluster/volume-queries.ts';
import { assertDefined } from '../../../../src/lib/assert.ts';
import type { Millis } from '../../../../src/lib/ids.ts';
import type { Random } from '../../../../src/lib/random.ts';
import { checkHolders } from '../checkers/holders.ts';
import { JournalChecker } from '../checkers/journals.ts';
import { EMPTY, type Line, LineChecker } from '../checkers/lines.ts';
import type { Cluster } from '../cluster.ts';
import { epochOf, Lun } from '../lun.ts';
import type { VolumeSetting } from '../script.ts';
import { COMMON_FILE, startPrograms } from './programs.ts';
import type { SharedMount } from './shared-mount.ts';

export class Volume {
  readonly name: string;
  readonly setting: VolumeSetting;
  readonly lun: Lun;
  readonly random: Random;
  /** One for each node, one for each group, and one that all nodes write. */
  readonly files: readonly string[];
  readonly lines: LineChecker;
  /** By node: when each of its programs began its last finished round. */
  readonly progressMs = new Map<string, readonly Millis[]>();
  /** Without those of groups. */
  acknowledgements = 0;
  readonly #cluster: Cluster;
  readonly #journals: JournalChecker;
  readonly #allLines: Line[] = [EMPTY];
  /** By node: the last mount that has used its journal. */
  readonly #journalOwners = new Map<string, SharedMount>();

  constructor(cluster: Cluster, setting: VolumeSetting, random: Random) {
    const { clock, effects, machines, options } = cluster;
    const groups = options.groups.filter(({ volume }) => volume === setting.name);
    this.#cluster = cluster;
    this.name = setting.name;
    this.setting = setting;
    this.random = random;
    this.files = [COMMON_FILE, ...[...machines, ...groups].map(({ name }) => name)];
    this.lines = new LineChecker(this.report);
    this.#journals = new JournalChecker(this.report);
    this.lun = new Lun({
      queues: true,
      ...setting,
      clock,
      random,
      effects,
      ignoreExisting: false,
      landed: (_lun, { nexus, data }) => this.#journals.landed(nexus, epochOf(data)),
      changed: () => undefined,
    });
  }

  readonly report = (rule: string, node: string, words: string): void =>
    this.#cluster.report(rule, node, `${this.name}: ${words}`);

  on(node: string): SharedMount | undefined {
    return this.#cluster.machine(node).kernel?.volumes.get(this.name);
  }

  get mounts(): readonly SharedMount[] {
    return this.#cluster.machines.flatMap(({ name }) => this.on(name) ?? []);
  }

  /** The mounts that the disk does not refuse. */
  get writers(): readonly SharedMount[] {
    return this.mounts.filter(({ disk }) => disk.canWrite);
  }

  /** The nodes that may mount, and where a program has finished no round that began at `fromMs` or later. */
  idleSince(fromMs: Millis): readonly string[] {
    return this.setting.nodes.filter(
      (node) => this.progressMs.get(node)?.some((atMs) => atMs < fromMs) ?? true,
    );
  }

  /** What the kernel and the leader know of a node that stalls. */
  describe(node: string): string {
    const { state = 'none', isSuspended, isBlocked, locks } = this.on(node) ?? {};
    const committed = this.#cluster.leader()?.daemon?.driver.replica.state;
    const { phase, offers } = (committed && volumeOf(committed, this.name)) ?? {};
    const mount = { state, isSuspended, isBlocked, locks: locks?.state };
    return JSON.stringify({
      mount,
      phase,
      offer: offers?.[node],
      progressMs: this.progressMs.get(node),
    });
  }

  /** The file's own block, or its block in the journal of a node. */
  blockOf(file: string, node?: string): number {
    const area = node === undefined ? 0 : this.#cluster.machine(node).number;
    return area * this.files.length + this.files.indexOf(file);
  }

  line(id: number): Line {
    return assertDefined(this.#allLines[id], 'a line');
  }

  lineAfter(previous: Line): Line {
    return this.line(this.#allLines.push({ id: this.#allLines.length, previous }) - 1);
  }

  mounted(mount: SharedMount): void {
    this.#journalOwners.set(mount.machine.name, mount);
    if (!this.setting.isIdle) startPrograms(mount);
  }

  granted(file: string): void {
    const holders = this.writers.flatMap(({ machine, locks }) => {
      const mode = locks.held.get(file);
      return mode === undefined ? [] : { host: machine.name, mode };
    });
    checkHolders(this.report, 'no lock is granted twice', file, holders);
  }

  /** The replay of a fenced node changes nothing. */
  replays({ machine, disk }: SharedMount, node: string): void {
    const owner = this.#journalOwners.get(node);
    if (owner !== undefined && disk.canWrite)
      this.#journals.replays(machine.name, { epoch: owner.epoch, canWrite: owner.disk.canWrite });
  }
}
