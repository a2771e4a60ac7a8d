/** The volume port for a cluster in memory. It models keys and deadlines, and notes each start that comes too early. */
import type { Clock } from '../../../src/lib/clock.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import type { Generation, Mount, Notify, VolumePort, Warning } from '../../../src/volume/port.ts';

type Held = {
  readonly volume: string;
  readonly node: string;
  readonly epoch: number;
  /** The generation in which the lock manager runs. Null: it is stopped. */
  runs: number | null;
  isMounted: boolean;
  serveUntilMs: number;
  recovered: (generation: number) => void;
};

const CALL_MS = 3;

export class VolumeStage {
  readonly violations: string[] = [];
  /** Entries such as `node2 defend`: that call never ends. */
  readonly hanging = new Set<string>();
  /** What the defence finds, by node. */
  readonly warnings = new Map<string, Warning>();
  /** So many recoveries do not end. */
  stuckRecoveries = 0;
  /** The volume of each registered epoch. */
  readonly keys = new Map<number, string>();
  #held: readonly Held[] = [];
  readonly #clock: Pick<Clock, 'now'>;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** The nodes whose processes can use the volume now. */
  users(volume = 'shared'): string {
    const usable = this.#held.filter((one) => one.volume === volume && this.#isUsable(one));
    return usable
      .map(({ node }) => node)
      .sort()
      .join();
  }

  get mounts(): number {
    return this.#held.filter(({ isMounted }) => isMounted).length;
  }

  powerOff(node: string): void {
    this.#held = this.#held.filter((one) => one.node !== node);
  }

  open(clock: Clock, notify: Notify): VolumePort {
    const enter = async (verb: string, mount: Mount, signal: AbortSignal) => {
      await clock.after(this.hanging.has(`${mount.node} ${verb}`) ? 1e9 : CALL_MS, signal);
      return this.#find(mount);
    };
    const notifier =
      ({ definition, epoch }: Mount) =>
      (generation: number) =>
        void clock
          .after(CALL_MS)
          .then(() => notify(definition.volume, epoch, { kind: 'recovered', generation }));
    const sweep =
      (verb: string): VolumePort['fence'] =>
      async (mount, generation, signal) => {
        await enter(verb, mount, signal);
        if (!this.keys.has(mount.epoch)) throw new HoldfastError('DISK_FENCED');
        for (const [epoch, volume] of this.keys) {
          const stays =
            epoch > generation.newestEpoch || generation.members.some((one) => one.epoch === epoch);
          if (volume === mount.definition.volume && !stays) this.keys.delete(epoch);
        }
      };
    return {
      check: async (mount, signal) => {
        if (await enter('check', mount, signal)) throw new HoldfastError('VOLUME_LEFT_OVER');
        return { initiators: [] };
      },
      join: async (mount, _generation, signal) => {
        if (await enter('join', mount, signal))
          this.violations.push(`${mount.node} registers under a mount`);
        const {
          definition: { volume },
          node,
          epoch,
        } = mount;
        this.keys.set(epoch, volume);
        this.#held = [
          ...this.#held,
          {
            volume,
            node,
            epoch,
            runs: null,
            isMounted: false,
            serveUntilMs: Infinity,
            recovered: notifier(mount),
          },
        ];
      },
      adopt: async (mount, signal) => {
        const held = await enter('adopt', mount, signal);
        if (!held?.isMounted) throw new HoldfastError('VOLUME_NOT_MOUNTED');
        held.recovered = notifier(mount);
        return { isStopped: held.runs === null };
      },
      stop: async (mount, _generation, signal) => {
        const held = await enter('stop', mount, signal);
        if (held) held.runs = null;
      },
      fence: sweep('fence'),
      defend: async (mount, generation, signal) => {
        await sweep('defend')(mount, generation, signal);
        return this.warnings.get(mount.node) ?? null;
      },
      start: async (mount, generation, signal) => {
        const held = await enter('start', mount, signal);
        if (held) this.#start(held, generation);
      },
      unblock: async () => undefined,
      arm: async (mount, { serveUntilMs }) => {
        const held = this.#find(mount);
        if (held) held.serveUntilMs = serveUntilMs;
      },
      unmount: async (mount, signal) => {
        const held = await enter('unmount', mount, signal);
        if (held) held.isMounted = false;
      },
      clear: async (mount, _known, signal) => {
        const held = await enter('clear', mount, signal);
        this.#held = this.#held.filter((one) => one !== held);
      },
      close: () => undefined,
    };
  }

  #start(held: Held, { number, members, dead }: Generation): void {
    held.runs = number;
    for (const { node, epoch } of dead) {
      if (this.keys.has(epoch)) this.violations.push(`${node} can write in generation ${number}`);
      if (this.#held.some((one) => one.epoch === epoch && this.#isUsable(one)))
        this.violations.push(`${node} can read in generation ${number}`);
    }
    const started = this.#held.filter((one) => one.volume === held.volume && one.runs === number);
    if (started.length < members.length || this.stuckRecoveries-- > 0) return;
    for (const one of started) {
      one.isMounted = true;
      one.recovered(number);
    }
  }

  #isUsable({ isMounted, serveUntilMs }: Held): boolean {
    return isMounted && this.#clock.now() < serveUntilMs;
  }

  #find({ definition, node }: Mount): Held | undefined {
    return this.#held.find((one) => one.volume === definition.volume && one.node === node);
  }
}
