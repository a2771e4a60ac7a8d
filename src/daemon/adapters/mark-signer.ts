/** The key and the files of `peers/rollback-guard.ts`. Only a mark with a good signature reaches the driver. */
import type { Heartbeat, LogMark } from '../../detector/heartbeat.ts';
import { encode } from '../../lib/codec.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { getOrInsert, keepNewest } from '../../lib/map.ts';
import type { Output } from '../effects.ts';
import type { OfKind } from '../events.ts';
import type { Ports, RollbackPorts } from '../world.ts';

/** A condemned daemon shows its mark so long, so that `status` on every peer can say why it ended. */
const LINGER_MS: Millis = 1_000;
const REMEMBERED = 128;

export class MarkSigner {
  readonly #ports: Ports & RollbackPorts;
  /** Heartbeats repeat their marks, and a signature costs more than a whole turn. */
  readonly #signed = new Map<string, LogMark>();

  constructor(ports: Ports & RollbackPorts) {
    this.#ports = ports;
  }

  signed({ heartbeat, ownMark }: OfKind<Output, 'send-heartbeat'>): Heartbeat {
    if (ownMark === undefined) return heartbeat;
    const sign = () => ({
      ...ownMark,
      signature: this.#ports.signer.sign(encode(fieldsOf(ownMark))),
    });
    const own = getOrInsert(this.#signed, keyOf(ownMark), sign);
    keepNewest(this.#signed, REMEMBERED);
    return { ...heartbeat, marks: [own, ...(heartbeat.marks ?? [])] };
  }

  /** One mark counts for each member, which bounds the signatures to check. */
  verified(heartbeat: Heartbeat): Heartbeat {
    if (heartbeat.marks === undefined) return heartbeat;
    const { node, signer } = this.#ports;
    const peerIds = new Set([this.#ports.peerId, ...node.members.all.map(({ peerId }) => peerId)]);
    const marks = heartbeat.marks.flatMap((mark) => {
      const { peerId, signature } = mark;
      if (!peerIds.delete(peerId)) return [];
      const key = keyOf(mark);
      if (
        !this.#signed.has(key) &&
        signer.verify(peerId, { bytes: encode(fieldsOf(mark)), signature })
      )
        keepNewest(this.#signed.set(key, mark), REMEMBERED);
      return this.#signed.get(key) ?? [];
    });
    return { ...heartbeat, marks };
  }

  async condemn(detail: string): Promise<void> {
    const { clock, node, store, crash } = this.#ports;
    await store.condemn();
    await clock.after(LINGER_MS);
    crash(new HoldfastError('DATA_OUTDATED', { node: node.config.node, detail }));
  }
}

type Unsigned = Omit<LogMark, 'signature'>;

const keyOf = (mark: Unsigned): string => `${mark.peerId} ${fieldsOf(mark)}`;

function fieldsOf({ incarnation, began, term, index }: Unsigned): readonly number[] {
  return [incarnation, term, index, began.term, began.index];
}
