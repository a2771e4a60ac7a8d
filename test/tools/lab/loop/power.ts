/**
 * The power of the machines while faults overlap. A fault may meet a node that another one has switched off or frozen,
 * and its end may come after a reboot, which has ended it already.
 */
import type { FailoverLab } from '../failover-lab.ts';
import type { Heal } from '../faults/fault.ts';
import { until } from '../kernel/index.ts';
import type { Machine } from '../lab.ts';

const WAIT = { limitMs: 600_000, intervalMs: 20 };
const BOOT_TRIES = 5;

export class Power {
  /** Runs in each boot, for a fault that a power loss must not end. */
  beforeDaemon: ((node: Machine) => Promise<unknown>) | undefined;
  readonly #all: FailoverLab;
  /** From a power loss until the daemon has been started again. */
  readonly #down = new Set<Machine>();
  readonly #losses = new Map<Machine, number>();

  constructor(all: FailoverLab) {
    this.#all = all;
  }

  /** Whether the machine takes no command now. */
  isAway(machine: Machine): boolean {
    return this.#down.has(machine) || this.#isFrozen(machine);
  }

  /** Cuts the power. The result boots the node and starts its daemon. Null: it is off already, or boots. */
  async cut(node: Machine): Promise<Heal | null> {
    if (this.#down.has(node)) return null;
    this.#down.add(node);
    this.#losses.set(node, this.#lossesOf(node) + 1);
    await node.powerOff();
    return async () => {
      await this.#boot(node);
      this.#down.delete(node);
    };
  }

  /** The result thaws the machine. Null: it is away already. */
  freeze(machine: Machine): Heal | null {
    if (this.isAway(machine)) return null;
    const losses = this.#lossesOf(machine);
    machine.freeze();
    return async () => {
      if (this.#lossesOf(machine) === losses) machine.thaw();
    };
  }

  /** Runs `work` on a machine that is on. If the power fails meanwhile, so does the work, and that is no error. */
  async whileOn(machine: Machine, work: () => Promise<unknown>): Promise<void> {
    const losses = this.#lossesOf(machine);
    await work().catch((error: unknown) => {
      if (this.#lossesOf(machine) === losses) throw error;
    });
  }

  /** A heal that waits for the thaw of a frozen machine, and that a power loss makes needless. */
  inThisBoot(machine: Machine, work: () => Promise<unknown>): Heal {
    const losses = this.#lossesOf(machine);
    return async () => {
      await until(() => !this.#isFrozen(machine), { what: `${machine.name} thaws`, ...WAIT });
      if (this.#lossesOf(machine) === losses) await this.whileOn(machine, work);
    };
  }

  /** A guest cannot log in while its storage is away. Another fault may take it away during the boot. */
  async #boot(node: Machine): Promise<void> {
    const { lab, cluster } = this.#all;
    const isStorageAway = () =>
      this.#isFrozen(lab.storage) ||
      lab.journal.lasting.some(
        (what) =>
          what.kind === 'cut' &&
          'guest' in what.cut &&
          what.cut.guest === node.id &&
          what.cut.network === 0,
      );
    for (let tries = 1; ; tries += 1) {
      if (lab.kind === 'kernel')
        await until(() => !isStorageAway(), { what: `${node.name} reaches its storage`, ...WAIT });
      try {
        return await cluster.bootAgain(node.id, this.beforeDaemon);
      } catch (error) {
        if (lab.kind !== 'kernel' || !isStorageAway() || tries === BOOT_TRIES) throw error;
        await node.powerOff();
      }
    }
  }

  #isFrozen({ id }: Machine): boolean {
    return this.#all.lab.journal.lasts({ kind: 'frozen', node: id });
  }

  #lossesOf(machine: Machine): number {
    return this.#losses.get(machine) ?? 0;
  }
}
