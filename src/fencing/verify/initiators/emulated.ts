/** An initiator on an emulated disk. It loses its path by closing its connection. */
import {
  EMULATED_PATH,
  EmulatedDevice,
  type EmulatedOptions,
} from '../../devices/emulated/client.ts';
import { BLOCK_BYTES, type Operation } from '../../devices/emulated/wire.ts';
import type { Answer, Initiator, Verb, WriteOpcode } from '../types.ts';
import { WriteStream } from '../write-stream.ts';

const BLOCK = 1;
/** A block that was never written is empty. It is written back as zeros. */
const ZEROS = Buffer.alloc(BLOCK_BYTES).toString('base64');
const WRITES: readonly WriteOpcode[] = ['WRITE (10)', 'WRITE (16)'];

export class EmulatedInitiator implements Initiator {
  readonly name: string;
  readonly #options: EmulatedOptions;
  #connection: EmulatedDevice | null;
  #stream: WriteStream | null = null;

  constructor(name: string, options: EmulatedOptions) {
    this.name = name;
    this.#options = options;
    this.#connection = new EmulatedDevice(options);
  }

  async ask(verb: Verb, signal: AbortSignal): Promise<Answer> {
    switch (verb.kind) {
      case 'register-others':
        return { kind: 'not-supported' };
      case 'regain-path':
        this.#connection ??= new EmulatedDevice(this.#options);
        return { kind: 'good' };
      case 'lose-path':
        await this.#connection?.close();
        this.#connection = null;
        return { kind: 'good' };
      case 'end-writes':
        return (await this.#stream?.end()) ?? { kind: 'writes', good: 0, last: 'good' };
      case 'begin-writes': {
        await this.#stream?.end();
        const write = () => this.#send({ kind: 'write', block: BLOCK, data: verb.data }, signal);
        this.#stream = new WriteStream([write, write], async () => {});
        return await this.#stream.begun();
      }
      case 'write': {
        if (verb.opcode === 'SYNCHRONIZE CACHE (10)') return this.#send({ kind: 'flush' }, signal);
        if (!WRITES.includes(verb.opcode)) return { kind: 'not-supported' };
        return await this.#send({ kind: 'write', block: BLOCK, data: verb.data }, signal);
      }
      case 'read':
        return await this.#send({ kind: 'read', block: BLOCK }, signal);
      case 'identity':
      case 'capabilities':
        return await this.#send({ kind: verb.kind }, signal);
      default: {
        const command = { ...verb, path: EMULATED_PATH };
        return await this.#send({ kind: 'reserve', command }, signal);
      }
    }
  }

  async close(): Promise<void> {
    await this.#stream?.end();
    await this.#connection?.close();
  }

  async #send(operation: Operation, signal: AbortSignal): Promise<Answer> {
    if (this.#connection === null) return { kind: 'path-lost' };
    const answer = await this.#connection.request(operation, signal);
    switch (answer.kind) {
      case 'reply': {
        const { path: _, ...reply } = answer.reply;
        return reply as Answer;
      }
      case 'data':
        return { kind: 'data', data: answer.data || ZEROS };
      case 'done':
        return { kind: 'good' };
      case 'failed': {
        const { reason } = answer;
        const missing = reason === 'no-such-lun' || reason === 'out-of-range';
        return { kind: missing ? 'path-lost' : reason };
      }
      default:
        return answer;
    }
  }
}
