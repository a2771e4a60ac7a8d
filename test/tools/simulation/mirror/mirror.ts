/** The mirror of one group: its disks, and what each kernel holds of it. */
import { currentLegs, type MirrorName, mirrorOf } from '../../../../src/cluster/mirror.ts';
import type { ClusterState } from '../../../../src/cluster/state.ts';
import type { Epoch, Millis } from '../../../../src/lib/ids.ts';
import type { Random } from '../../../../src/lib/random.ts';
import type { BeforeCopyCommand } from '../../../../src/mirror/port.ts';
import type { Cluster } from '../cluster.ts';
import type { Kernel } from '../kernel.ts';
import type { Machine } from '../machine.ts';
import { DATA_CHUNKS, FORMAT, type Image, LegDisk, METADATA } from './leg-disk.ts';
import { LEG_NODES, RETRY_MS, SimulatedLegs } from './legs.ts';
import type { Export, Link } from './link.ts';
import { MirrorMount } from './mirror-mount.ts';
import type { Stack } from './stack.ts';

export function legDeviceOf(group: string): string {
  return `/dev/leg-${group}`;
}

export type KernelMirror = { stack: Stack | null; link: Link | null; export: Export | null };

const COPY_PAUSE_MS = { usual: 8, throttled: 1_500 } as const;

export class SimulatedMirror extends SimulatedLegs {
  /** A firewall drops the encrypted packets between all nodes. */
  blocksEncryption = false;
  /** Each secret that an export has had. */
  readonly secrets = new Set<string>();
  /** By node and device. Each path has a blank disk at first. */
  readonly #disks = new Map<string, Map<string, LegDisk>>();
  readonly #kernels = new WeakMap<Kernel, KernelMirror>();
  readonly #random: Random;
  #throttles = 0;
  /** Stands in for the operator's command. */
  beforeCopy: (command: BeforeCopyCommand) => Promise<void> = async () => {};
  /** How many generations the log has committed, and the last one. */
  #generations = { count: 0, last: '' };
  /** By node, oldest first. */
  readonly #images = new Map<string, { readonly image: Image; readonly generations: number }[]>();
  /** The legs that have got an old image, and that the log still counts as current. */
  #restoredUnnoticed: readonly string[] = [];

  constructor(cluster: Cluster, group: string, random: Random) {
    super(cluster, group);
    this.#random = random;
    // A disk is blank only at its start, so the first copy must be a full one.
    this.disk(LEG_NODES[1]).put(METADATA - 1, { epoch: 0, records: ['of an earlier use'] });
  }

  disk(node: string, device = legDeviceOf(this.group)): LegDisk {
    const disks = this.#disks.getOrInsertComputed(node, () => new Map<string, LegDisk>());
    return disks.getOrInsertComputed(
      device,
      () => new LegDisk(({ epoch }) => this.checker.landed(node, epoch)),
    );
  }

  /** Another disk gets the path of the leg. Returns what puts the leg back. */
  swapDisk(node: string): () => void {
    const device = legDeviceOf(this.group);
    const leg = this.disk(node);
    this.#disks.get(node)?.delete(device);
    return () => this.#disks.get(node)?.set(device, leg);
  }

  takeImage(node: string): void {
    const taken = { image: this.disk(node).image, generations: this.#generations.count };
    if (taken.image.label !== null) this.#images.getOrInsertComputed(node, () => []).push(taken);
  }

  /**
   * Gives the disk of a machine that is off an earlier image; `choice` picks one. False: it has done nothing, because
   * there is none, or only an operator could help afterwards, or docs/install/mirror.md says that this image may pass.
   */
  restoreImage(node: string, choice = 0): boolean {
    const { current } = this.checker;
    const isCurrent = current.includes(node);
    // The first generation after the image may have been written before it.
    const images = (this.#images.get(node) ?? []).filter(
      ({ generations }) => !isCurrent || generations + 2 <= this.#generations.count,
    );
    const image = images[choice % images.length]?.image;
    const hasOtherWholeLeg = current.some(
      (leg) => leg !== node && !this.#restoredUnnoticed.includes(leg),
    );
    if (image === undefined || this.on(node) !== null || (isCurrent && !hasOtherWholeLeg))
      return false;
    if (isCurrent) this.#restoredUnnoticed = [...this.#restoredUnnoticed, node];
    const disk = this.disk(node);
    const { generation } = this.cluster.sabotage.has('restore-keeps-generation') ? disk : image;
    disk.restore({ ...image, generation });
    return true;
  }

  get copyPauseMs(): Millis {
    return this.#throttles > 0 ? COPY_PAUSE_MS.throttled : COPY_PAUSE_MS.usual;
  }

  /** Makes the copies long enough for checkpoints, as on a large disk. Returns what ends that. */
  throttleCopies(): () => void {
    this.#throttles += 1;
    return () => {
      this.#throttles -= 1;
    };
  }

  inKernel(kernel: Kernel): KernelMirror {
    const held = this.#kernels.get(kernel) ?? { stack: null, link: null, export: null };
    this.#kernels.set(kernel, held);
    return held;
  }

  heldBy(kernel: Kernel): readonly MirrorName[] {
    const isHeld = Object.values(this.inKernel(kernel)).some((part) => part !== null);
    return isHeld ? [this.name] : [];
  }

  /** Null: the machine has no power. */
  on(node: string): KernelMirror | null {
    const { kernel } = this.cluster.machine(node);
    return kernel && this.inKernel(kernel);
  }

  get exports(): readonly Export[] {
    return LEG_NODES.flatMap((node) => this.on(node)?.export ?? []);
  }

  get isRedundant(): boolean {
    return this.checker.current.length === 2 && this.differingChunks() !== null;
  }

  mount(kernel: Kernel, node: string, epoch: Epoch): MirrorMount {
    this.checker.opened(node, epoch);
    return new MirrorMount(this.inKernel(kernel).stack, epoch);
  }

  committed(state: ClusterState): void {
    const mirror = mirrorOf(state, this.name);
    const last = JSON.stringify(mirror?.generation ?? null);
    if (last !== this.#generations.last)
      this.#generations = { count: this.#generations.count + 1, last };
    const current = mirror ? currentLegs(mirror) : [];
    this.#restoredUnnoticed = this.#restoredUnnoticed.filter((leg) => current.includes(leg));
    this.checker.committed(current, state.groups[this.group]);
  }

  lostPower(node: string): void {
    for (const disk of this.#disks.get(node)?.values() ?? []) disk.losePower(this.#random);
  }

  heal(node: string): void {
    for (const disk of this.#disks.get(node)?.values() ?? []) disk.setTrouble('none');
  }

  /** Leaves out the chunks that are being written. Null: no kernel writes to both legs. */
  differingChunks(): readonly number[] | null {
    for (const node of LEG_NODES) {
      const pair = this.on(node)?.stack?.pair;
      const link = pair?.loaded.table === 'paired' && !pair.hasFailedLeg ? pair.loaded.link : null;
      const far = link?.isOpen ? link.options.far : null;
      if (!pair || !far?.isRunning || far.options.host.kernel.clock.ended) continue;
      const differs = (chunk: number) =>
        pair.options.disk.content(chunk) !== far.options.disk.content(chunk);
      return DATA_CHUNKS.filter((chunk) => differs(chunk) && !pair.isWriting(chunk));
    }
    return null;
  }

  judgeLegs(): void {
    this.checker.compared(this.differingChunks() ?? []);
  }

  /** As `holdfast mirror verify --repair` does. It may be lost. */
  askForFullCopy(machine: Machine): void {
    const node = machine.name;
    const command = { kind: 'mirror-forget', ...this.name, node, detail: 'a repair' } as const;
    if (machine.daemon) void machine.runtime.submit(command, RETRY_MS);
  }

  protected durableOn(node: string): readonly string[] {
    return this.disk(node).durableRecords;
  }

  protected async tryToCreate({ runtime, name: source }: Machine, cluster: string): Promise<void> {
    const id = `mirror-${this.group}`;
    const legIds: Record<string, string> = {};
    for (const node of LEG_NODES) {
      const label = { cluster, mirror: id, node, leg: `leg-${this.group}-${node}`, ...FORMAT };
      const question = { kind: 'mirror-label', ...this.name, device: null, label } as const;
      if ((await runtime.questions.ask(node, question)).problem !== null) return;
      legIds[node] = label.leg;
    }
    const leg = { ...this.name, node: source, by: 'simulation' };
    await runtime.submit({ kind: 'mirror-create', ...leg, id, ...FORMAT, legIds }, RETRY_MS);
  }
}
