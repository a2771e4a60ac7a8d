/**
 * The runtime's entrance to the members. It admits them to the mesh, and it signs, verifies and stores the watermarks
 * that show a member whose disk was rolled back.
 */
import type { Heartbeat } from '../../../detector/heartbeat.ts';
import type { Output } from '../../effects.ts';
import type { OfKind } from '../../events.ts';
import type { Ports } from '../../world.ts';
import { WatermarkSigner } from './watermark-signer.ts';

export class MemberTrust {
  readonly #ports: Ports;
  readonly #signer: WatermarkSigner | undefined;

  constructor(ports: Ports) {
    this.#ports = ports;
    this.#signer = ports.rollback && new WatermarkSigner({ ...ports, ...ports.rollback });
  }

  perform(output: OfKind<Output, 'admit' | 'save-watermarks' | 'outdated'>): void {
    if (output.kind === 'admit') this.#admit(output);
    else if (output.kind === 'outdated') void this.#signer?.condemn(output.detail);
    else this.#ports.rollback?.store.save(output.watermarks);
  }

  /** The heartbeat with this node's own watermark. */
  signed(output: OfKind<Output, 'send-heartbeat'>): Heartbeat {
    return this.#signer?.signed(output) ?? output.heartbeat;
  }

  /** A peer's heartbeat without the watermarks that lack a good signature. */
  verified(heartbeat: Heartbeat): Heartbeat {
    return this.#signer?.verified(heartbeat) ?? heartbeat;
  }

  #admit({ members, guests }: OfKind<Output, 'admit'>): void {
    const { mesh, node } = this.#ports;
    const self = members.find((member) => member.node === node.config.node);
    if (self !== undefined) mesh.listenOn?.(self, node.config.interconnects);
    mesh.admit(members, guests);
  }
}
