/**
 * A cluster with volumes on which no program writes. A test can make single calls of the port hang. Without readers,
 * the checkers would miss a start that comes too early, so this class looks at the dead members at each start.
 */
import { unpackKey } from '../../../src/fencing/protocol/key.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import type { Generation, Mount, Notify, VolumePort, Warning } from '../../../src/volume/port.ts';
import { ScenarioCluster } from '../../tools/simulation/scenario-cluster.ts';
import type { SharedMount } from '../../tools/simulation/volume/shared-mount.ts';
import type { Parts } from '../../tools/simulation/world.ts';

export class VolumeCluster extends ScenarioCluster {
  /** Entries such as `node2 defend`: that call never ends. */
  readonly hanging = new Set<string>();
  /** The nodes whose kernels keep an expelled mount. */
  readonly keeping = new Set<string>();
  /** What the defence finds, by node. */
  readonly warnings = new Map<string, Warning>();
  /** Each unmount takes this much longer. */
  unmountDelayMs = 0;

  /** The nodes whose processes can use the volume now. */
  users(volume = 'shared'): string {
    return this.volume(volume)
      .mounts.filter(isUsable)
      .map(({ machine }) => machine.name)
      .join();
  }

  get mounts(): number {
    return this.volumes.flatMap(({ mounts }) => mounts).filter(({ state }) => state === 'mounted')
      .length;
  }

  /** Another initiator takes the node's key away. */
  removeKey(volume: string, node: string): void {
    const { target } = this.lun(volume);
    const nexus = `${node}:a`;
    const key = target.inspect().registrations.get(nexus) ?? 0n;
    target.reserveOut(nexus, { action: 'register', key, serviceKey: 0n, aptpl: true });
  }

  override openVolumes(parts: Parts, notify: Notify): VolumePort {
    const port = super.openVolumes(parts, notify);
    const { check, join, defend, start, unmount, clear } = port;
    const enter = async (verb: string, { node }: Mount, signal: AbortSignal): Promise<void> => {
      if (this.hanging.has(`${node} ${verb}`)) await parts.clock.after(1e9, signal);
      if (verb === 'clear' && this.keeping.has(node)) throw new HoldfastError('VOLUME_NEEDS_RESET');
    };
    return Object.assign(port, {
      check: (mount, signal) =>
        enter('check', mount, signal).then(() => check.call(port, mount, signal)),
      join: (mount, generation, signal) =>
        enter('join', mount, signal).then(() => join.call(port, mount, generation, signal)),
      unmount: async (mount, signal) => {
        if (this.unmountDelayMs > 0) await parts.clock.after(this.unmountDelayMs, signal);
        return await unmount.call(port, mount, signal);
      },
      clear: (mount, known, signal) =>
        enter('clear', mount, signal).then(() => clear.call(port, mount, known, signal)),
      defend: async (mount, generation, signal) => {
        await enter('defend', mount, signal);
        const found = await defend.call(port, mount, generation, signal);
        return this.warnings.get(mount.node) ?? (found?.code === 'VOLUME_BUSY' ? found : null);
      },
      start: (mount, generation, signal) => {
        this.#judgeDead(mount, generation);
        return start.call(port, mount, generation, signal);
      },
    } satisfies Partial<VolumePort>);
  }

  #judgeDead({ definition }: Mount, { number, dead }: Generation): void {
    const volume = this.volume(definition.volume);
    const keys = [...volume.lun.target.inspect().registrations.values()];
    for (const { node, epoch } of dead) {
      const mount = volume.on(node);
      if (keys.some((key) => unpackKey(key).epoch === epoch))
        volume.report('the dead cannot write', node, `in generation ${number}`);
      if (mount?.epoch === epoch && isUsable(mount))
        volume.report('the dead cannot read', node, `in generation ${number}`);
    }
  }
}

/** A frozen machine suspends its mount only after the thaw, but runs no process until then. */
function isUsable({ state, isSuspended, machine }: SharedMount): boolean {
  return state === 'mounted' && !isSuspended && !machine.isFrozen;
}
