/**
 * Serves emulated disks on a socket. Like real storage, it enforces reservations outside of every node.
 *
 * A write of a frozen client meets the reservation that is in force when the write arrives. An accepted write waits
 * `writeDelayMs` before it lands, so that a takeover has a write to abort.
 *
 * The server has no authentication. It is for the demo and for tests.
 */
import { open, readFile, rename } from 'node:fs/promises';
import { createServer, type Server, type Socket } from 'node:net';
import { toSocket } from '../../fencing/devices/emulated/address.ts';
import { type DiskAnswer, MAX_LINE_BYTES } from '../../fencing/devices/emulated/wire.ts';
import { decodeLine, encodeLine } from '../../fencing/json-lines.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { lines } from '../../linux/lines.ts';
import type { Status, TargetImage, TargetOptions } from './commands.ts';
import { type Request, requestSchema } from './request.ts';
import { EmulatedTarget } from './target.ts';
import { execute, word } from './verbs.ts';

export type DiskServerOptions = {
  /** `/PATH` of a Unix socket or `HOST:PORT`; port 0 takes a free one. */
  readonly address: string;
  readonly disks: Readonly<Record<string, TargetOptions>>;
  /** What a power loss leaves is kept in this file; null keeps it in memory only. */
  readonly file: string | null;
  /** Blocks of 4096 bytes of each disk. */
  readonly blocks: number;
  /** From a write's acceptance to its landing. */
  readonly writeDelayMs: Millis;
  readonly clock: Clock;
};

/** Commands of one connection that may be at work at once; more are read when these are done. */
const MAX_AT_WORK = 256;
const MAX_UNREAD_BYTES = 4 * 1024 * 1024;

export class DiskServer {
  readonly #options: DiskServerOptions;
  readonly #targets = new Map<string, EmulatedTarget>();
  readonly #sockets = new Set<Socket>();
  readonly #stopped = new AbortController();
  #server: Server | null = null;
  #saving: Promise<void> = Promise.resolve();
  /** Asked for, not begun: whatever changes until then is in it. */
  #nextSave: Promise<void> | null = null;

  constructor(options: DiskServerOptions) {
    this.#options = options;
  }

  /** Listens; answers the address, with the port that was taken. */
  async start(): Promise<string> {
    const images = await this.#load();
    for (const [lun, options] of Object.entries(this.#options.disks)) {
      this.#targets.set(lun, new EmulatedTarget(options, images[lun]));
    }
    const server = createServer((socket) => void this.#serve(socket));
    this.#server = server;
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(toSocket(this.#options.address), resolve);
    });
    const at = server.address();
    return at === null || typeof at === 'string'
      ? this.#options.address
      : `${at.family === 'IPv6' ? `[${at.address}]` : at.address}:${at.port}`;
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    for (const socket of this.#sockets) socket.destroy();
    const server = this.#server;
    if (server !== null) await new Promise((resolve) => server.close(resolve));
    await this.#saving;
  }

  /** For checkers and for faults: the disk itself. */
  target(lun: string): EmulatedTarget | null {
    return this.#targets.get(lun) ?? null;
  }

  async #serve(socket: Socket): Promise<void> {
    const atWork = new Set<Promise<void>>();
    this.#sockets.add(socket);
    socket.on('error', () => socket.destroy());
    try {
      for await (const line of lines(socket, MAX_LINE_BYTES)) {
        if (this.#stopped.signal.aborted) break;
        const work: Promise<void> = this.#answer(socket, line).finally(() => atWork.delete(work));
        atWork.add(work);
        if (atWork.size >= MAX_AT_WORK) await Promise.race(atWork);
      }
    } catch {
      // The connection broke, or a line was too long. Leaving the loop has destroyed the socket.
    }
    this.#sockets.delete(socket);
  }

  async #answer(socket: Socket, line: string): Promise<void> {
    try {
      const request = requestSchema.parse(decodeLine(line));
      const response = encodeLine({ id: request.id, answer: await this.#perform(request) });
      if (!socket.destroyed) socket.write(response);
      // A client that never reads its answers must not fill the memory.
      if (socket.writableLength > MAX_UNREAD_BYTES) socket.destroy();
    } catch {
      // The request was garbled, or the image could not be saved. No answer would be true.
      socket.destroy();
    }
  }

  async #perform({ lun, nexus, operation }: Request): Promise<DiskAnswer> {
    const target = this.#targets.get(lun);
    if (target === undefined) return { kind: 'failed', reason: 'no-such-lun' };
    switch (operation.kind) {
      case 'identity':
        return { kind: 'identity', identity: target.options.identity };
      case 'capabilities':
        return { kind: 'capabilities', capabilities: target.capabilities() };
      case 'reserve': {
        const reply = execute(target, nexus, operation.command);
        if (reply.kind === 'good') await this.#save();
        return { kind: 'reply', reply };
      }
      case 'flush': {
        const status = target.synchronizeCache(nexus);
        if (status !== 'good') return failed(status);
        await this.#save();
        return { kind: 'done' };
      }
      case 'read': {
        if (operation.block >= this.#options.blocks) return OUT_OF_RANGE;
        const read = target.read(nexus, operation.block);
        if (typeof read === 'string' || 'check' in read) return failed(read);
        return { kind: 'data', data: read.data ?? '' };
      }
      case 'write': {
        if (operation.block >= this.#options.blocks) return OUT_OF_RANGE;
        const task = target.submitWrite(nexus, operation.block, operation.data);
        if (typeof task === 'string' || 'check' in task) return failed(task);
        const { writeDelayMs, clock } = this.#options;
        if (writeDelayMs > 0) await clock.after(writeDelayMs, this.#stopped.signal);
        const landed = target.completeWrite(task.id);
        return landed ? { kind: 'done' } : { kind: 'failed', reason: 'aborted' };
      }
      default:
        return { kind: 'failed', reason: 'not-supported' };
    }
  }

  async #load(): Promise<Readonly<Record<string, TargetImage>>> {
    const { file } = this.#options;
    if (file === null) return {};
    let text: string;
    try {
      text = await readFile(file, 'utf8');
    } catch {
      return {}; // A disk that was never written: it is blank.
    }
    try {
      return JSON.parse(text) as Record<string, TargetImage>;
    } catch (cause) {
      throw new Error(`cannot read the emulated disk ${file}; remove it`, { cause });
    }
  }

  /** Durable before the answer, one after the other; what changes meanwhile shares the next one. */
  #save(): Promise<void> {
    const { file } = this.#options;
    if (file === null) return Promise.resolve();
    this.#nextSave ??= this.#saving.then(() => {
      this.#nextSave = null;
      return this.#write(file);
    });
    this.#saving = this.#nextSave;
    return this.#saving;
  }

  async #write(file: string): Promise<void> {
    const images = [...this.#targets].map(([lun, target]) => [lun, target.image()]);
    const temporary = `${file}.new`;
    const handle = await open(temporary, 'w', 0o600);
    await handle.writeFile(JSON.stringify(Object.fromEntries(images)));
    await handle.sync();
    await handle.close();
    await rename(temporary, file);
  }
}

const OUT_OF_RANGE: DiskAnswer = { kind: 'failed', reason: 'out-of-range' };

function failed(status: Status): DiskAnswer {
  const reason = word(status);
  return { kind: 'failed', reason: reason === 'good' ? 'not-supported' : reason };
}
