/** The runtime's entrance to the volumes in the kernel: their mounts and their file locks. */
import type { Output } from '../../effects.ts';
import type { OfKind } from '../../events.ts';
import type { Ports } from '../../world.ts';
import { LockCaller } from './lock-caller.ts';
import { VolumeCaller } from './volume-caller.ts';

type VolumesOutput = OfKind<Output, 'volume-call' | 'answer-locks' | 'suspend-inherited-volumes'>;

export class Volumes {
  readonly #ports: Pick<Ports, 'guardian'>;
  readonly #locks: LockCaller;
  readonly #mounts: VolumeCaller;

  constructor(ports: Ports) {
    this.#ports = ports;
    this.#locks = new LockCaller(ports);
    this.#mounts = new VolumeCaller(ports);
  }

  stopLocks(): void {
    this.#locks.stop();
  }

  stopMounts(): void {
    this.#mounts.stop();
  }

  perform(output: VolumesOutput): void {
    if (output.kind === 'volume-call') void this.#mounts.perform(output);
    else if (output.kind === 'answer-locks') this.#locks.perform(output);
    else this.#ports.guardian.volumes?.endInherited();
  }
}
