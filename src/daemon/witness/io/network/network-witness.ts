/** A node's side of a network witness. It keeps one connection, and makes a new one after each failure. */
import { type KeyObject, randomUUID } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { HoldfastError, messageOf } from '../../../../lib/error.ts';
import { abortable } from '../../../../linux/deadline.ts';
import { lines } from '../../../../linux/lines.ts';
import type { Endpoint } from '../../../../linux/network/endpoint.ts';
import type { Swap, WitnessStore } from '../../store.ts';
import {
  isKey,
  isSigned,
  jsonIn,
  keyText,
  MAX_LINE_LENGTH,
  type Members,
  PROTOCOL,
  publicKeyOf,
  type Reply,
  signedLine,
} from './wire.ts';

type NetworkWitnessOptions = Endpoint & {
  /** The public key of the witness. */
  readonly key: string | null;
  readonly cluster: string;
  readonly privateKey: KeyObject;
  /** `mustMatch`: the witness must let no other keys use the record. */
  readonly members: () => Members & { readonly mustMatch?: boolean };
};

export class NetworkWitness implements WitnessStore {
  readonly #options: NetworkWitnessOptions;
  #connection: Connection | null = null;

  constructor(options: NetworkWitnessOptions) {
    this.#options = options;
  }

  async read(signal: AbortSignal): Promise<string> {
    return (await this.#ask(null, signal)).text;
  }

  async swap(swap: Swap, signal: AbortSignal): Promise<boolean> {
    return (await this.#ask(swap, signal)).swapped;
  }

  async close(): Promise<void> {
    this.#connection?.socket.destroy();
  }

  async #ask(swap: Swap | null, signal: AbortSignal) {
    const { cluster, privateKey } = this.#options;
    if (this.#connection?.socket.readyState !== 'open')
      this.#connection = new Connection(this.#options);
    const connection = this.#connection;
    try {
      const { greeting, key } = await connection.greeted(signal);
      if (key !== this.#options.key) throw refused(`it has the key ${key}`);
      const { mustMatch, ...members } = this.#options.members();
      const request = { cluster, key: keyText(privateKey), nonce: randomUUID(), members, swap };
      const asked = signedLine(request, greeting, privateKey);
      connection.socket.write(`${asked}\n`);
      const line = await connection.next(signal);
      if (!isSigned(line, asked, publicKeyOf(key))) throw refused('its signature is wrong');
      const reply = JSON.parse(jsonIn(line)) as Reply;
      if ('refused' in reply) {
        const code = reply.isUnknown ? 'WITNESS_NOT_ADMITTED' : 'WITNESS_REFUSED';
        throw new HoldfastError(code, { detail: reply.refused });
      }
      if (!Array.isArray(reply.members))
        throw refused('it runs a release before 0.1.0; upgrade holdfast-witness there');
      if (mustMatch && String(reply.members) !== String(members.keys))
        throw refused(`it lists other members for this cluster; delete ${cluster}.json there`);
      return reply;
    } catch (error) {
      connection.socket.destroy();
      throw error;
    }
  }
}

/**
 * Makes a cluster known to the witness, with the public keys of its members. `privateKey` is that of the secret.
 * @throws HoldfastError WITNESS_NOT_ADMITTED if the secret is wrong, WITNESS_REFUSED, WITNESS_UNREACHABLE
 */
export async function admit(
  { keys, ...options }: Omit<NetworkWitnessOptions, 'members'> & Pick<Members, 'keys'>,
  signal: AbortSignal,
): Promise<void> {
  const witness = new NetworkWitness({ ...options, members: () => ({ index: 0, keys }) });
  await witness.read(signal).finally(() => witness.close());
}

/** The key that the witness claims to have. @throws HoldfastError WITNESS_UNREACHABLE */
export async function askForKey(endpoint: Endpoint, signal: AbortSignal): Promise<string> {
  const connection = new Connection(endpoint);
  return (await connection.greeted(signal).finally(() => connection.socket.destroy())).key;
}

class Connection {
  readonly socket: Socket;
  readonly #lines: AsyncGenerator<string>;
  #greeting: string | undefined;

  constructor({ host, port }: Endpoint) {
    // `next` reports the error.
    this.socket = connect({ host, port, noDelay: true }).on('error', () => undefined);
    this.#lines = lines(this.socket, MAX_LINE_LENGTH);
  }

  async greeted(signal: AbortSignal): Promise<{ readonly greeting: string; readonly key: string }> {
    this.#greeting ??= await this.next(signal);
    const [protocol, key] = this.#greeting.split(' ');
    if (protocol === PROTOCOL && isKey(key)) return { greeting: this.#greeting, key };
    throw unreachable('another program answers on this port');
  }

  async next(signal: AbortSignal): Promise<string> {
    const { done, value } = await abortable(this.#lines.next(), signal).catch((error: unknown) => {
      throw unreachable(messageOf(error) || 'no connection');
    });
    if (done) throw unreachable('it closed the connection');
    return value;
  }
}

const refused = (detail: string) => new HoldfastError('WITNESS_REFUSED', { detail });
const unreachable = (detail: string) => new HoldfastError('WITNESS_UNREACHABLE', { detail });
