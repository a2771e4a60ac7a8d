/** The replicated database of one group: its data directories, and the servers on each machine. */
import { currentLegs, mirrorOf } from '../../../../src/cluster/mirror.ts';
import type { ClusterState } from '../../../../src/cluster/state.ts';
import type { Random } from '../../../../src/lib/random.ts';
import type { LegReading } from '../../../../src/replica/exchange.ts';
import type { Cluster } from '../cluster.ts';
import type { Kernel } from '../kernel.ts';
import type { Machine } from '../machine.ts';
import { LEG_NODES, RETRY_MS, SimulatedLegs } from '../mirror/legs.ts';
import type { Primary } from './primary.ts';
import type { Standby } from './standby.ts';

/** Each write is durable at once. A position in the WAL is a count of records. */
export type Directory = Pick<
  { -readonly [Key in keyof LegReading]: LegReading[Key] },
  'label' | 'holds' | 'generation'
> & {
  wal: string[];
  /** A standby flushes nothing. */
  hangs: boolean;
};

/** They outlive a daemon, and end with the power. The last ones, also if they have ended. */
export type Servers = { primary: Primary | null; standby: Standby | null };

export class SimulatedDatabase extends SimulatedLegs {
  readonly random: Random;
  readonly #directories = new Map<string, Directory>();
  readonly #servers = new WeakMap<Kernel, Servers>();
  #state: ClusterState | null = null;

  constructor(cluster: Cluster, group: string, random: Random) {
    super(cluster, group);
    this.random = random;
  }

  directory(node: string): Directory {
    return this.#directories.getOrInsertComputed(node, () => ({
      label: null,
      holds: 'nothing',
      generation: null,
      wal: [],
      hangs: false,
    }));
  }

  inKernel(kernel: Kernel): Servers {
    return this.#servers.getOrInsertComputed(kernel, () => ({ primary: null, standby: null }));
  }

  /** Null: the machine has no power. */
  on(node: string): Servers | null {
    const { kernel } = this.cluster.machine(node);
    return kernel && this.inKernel(kernel);
  }

  get isRedundant(): boolean {
    const hasStream = LEG_NODES.some((node) => this.on(node)?.primary?.stream != null);
    return this.checker.current.length === 2 && hasStream;
  }

  committed(state: ClusterState): void {
    const mirror = mirrorOf(state, this.name);
    this.#state = state;
    this.checker.committed(mirror ? currentLegs(mirror) : [], state.groups[this.group]);
  }

  heal(node: string): void {
    this.directory(node).hangs = false;
  }

  /** A copy is about to change this leg. */
  overwrites(node: string): void {
    const state = this.#state && mirrorOf(this.#state, this.name)?.legs[node]?.state;
    if (state !== 'incomplete') this.cluster.report('no copy spoils a leg', node, `it is ${state}`);
  }

  /** One WAL must be the beginning of the other. */
  judgeLegs(): void {
    const [first = [], second = []] = LEG_NODES.map((node) => this.directory(node).wal);
    const fork = first.findIndex((record, at) => record !== (second[at] ?? record));
    this.checker.compared(fork < 0 ? [] : [fork]);
  }

  protected durableOn(node: string): readonly string[] {
    return this.directory(node).wal;
  }

  protected async tryToCreate({ runtime, name: source }: Machine, cluster: string): Promise<void> {
    const id = `replica-${this.group}`;
    const legIds = Object.fromEntries(LEG_NODES.map((node) => [node, `${id}-${node}`]));
    for (const [node, leg] of Object.entries(legIds)) {
      const label = { cluster, mirror: id, node, leg };
      const question = { kind: 'replica-label', ...this.name, label } as const;
      if ((await runtime.questions.ask(node, question)).problem !== null) return;
    }
    const record = { id, isReplicated: true, legBytes: 0, blockBytes: 0, legIds } as const;
    const leg = { ...this.name, node: source, by: 'simulation' };
    await runtime.submit({ kind: 'mirror-create', ...leg, ...record }, RETRY_MS);
  }
}
