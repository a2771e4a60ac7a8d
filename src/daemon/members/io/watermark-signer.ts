/** The key and the files of `members/rollback-guard.ts`. Only a watermark with a good signature reaches the driver. */
import type { Heartbeat, LogWatermark } from '../../../detector/heartbeat.ts';
import { encode } from '../../../lib/codec.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { keepNewest } from '../../../lib/map.ts';
import type { Output } from '../../effects.ts';
import type { OfKind } from '../../events.ts';
import type { Ports, RollbackPorts } from '../../world.ts';

/** A condemned daemon shows its watermark this long, so that `status` on every peer can say why it ended. */
const LINGER_MS: Millis = 1_000;
const REMEMBERED = 128;

export class WatermarkSigner {
  readonly #ports: Ports & RollbackPorts;
  /** Heartbeats repeat their watermarks, and a signature costs more than a whole turn. */
  readonly #signed = new Map<string, LogWatermark>();

  constructor(ports: Ports & RollbackPorts) {
    this.#ports = ports;
  }

  signed({ heartbeat, ownWatermark }: OfKind<Output, 'send-heartbeat'>): Heartbeat {
    if (ownWatermark === undefined) return heartbeat;
    const sign = () => ({
      ...ownWatermark,
      signature: this.#ports.signer.sign(encode(fieldsOf(ownWatermark))),
    });
    const own = this.#signed.getOrInsertComputed(keyOf(ownWatermark), sign);
    keepNewest(this.#signed, REMEMBERED);
    return { ...heartbeat, watermarks: [own, ...(heartbeat.watermarks ?? [])] };
  }

  /** One watermark counts for each member, which bounds the signatures to check. */
  verified(heartbeat: Heartbeat): Heartbeat {
    if (heartbeat.watermarks === undefined) return heartbeat;
    const { node, signer } = this.#ports;
    const peerIds = new Set([this.#ports.peerId, ...node.members.all.map(({ peerId }) => peerId)]);
    const watermarks = heartbeat.watermarks.flatMap((watermark) => {
      const { peerId, signature } = watermark;
      if (!peerIds.delete(peerId)) return [];
      const key = keyOf(watermark);
      if (
        !this.#signed.has(key) &&
        signer.verify(peerId, { bytes: encode(fieldsOf(watermark)), signature })
      )
        keepNewest(this.#signed.set(key, watermark), REMEMBERED);
      return this.#signed.get(key) ?? [];
    });
    return { ...heartbeat, watermarks };
  }

  async condemn(detail: string): Promise<void> {
    const { clock, node, store, crash } = this.#ports;
    await store.condemn();
    await clock.after(LINGER_MS);
    crash(new HoldfastError('DATA_OUTDATED', { node: node.config.node, detail }));
  }
}

type Unsigned = Omit<LogWatermark, 'signature'>;

const keyOf = (watermark: Unsigned): string => `${watermark.peerId} ${fieldsOf(watermark)}`;

function fieldsOf({ incarnation, began, term, index }: Unsigned): readonly number[] {
  return [incarnation, term, index, began.term, began.index];
}
