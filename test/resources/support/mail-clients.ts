/**
 * Clients of a mail server that keep receipts: a number is accepted when the server has said so after the
 * whole mail.
 */
import { connect, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';

const CLIENTS = 4;
/** A session carries fewer than the server allows. */
const MAILS_PER_SESSION = 50;
/** A server that says nothing for so long has gone without a word: with its machine's power. */
const SILENCE_MS = 15_000;
/** Before a client that was sent away knocks again. */
const AGAIN_AFTER_MS = 100;

/** They hand in numbered mails, each number once, until they are stopped. */
export class MailClients {
  readonly accepted = new Set<number>();
  readonly #host: string;
  readonly #port: number;
  readonly #told: (number: number) => void;
  readonly #sockets = new Set<Socket>();
  #next = 1;
  #stopped = false;

  constructor(host: string, port: number, told: (number: number) => void = () => undefined) {
    this.#host = host;
    this.#port = port;
    this.#told = told;
  }

  start(): readonly Promise<void>[] {
    return Array.from({ length: CLIENTS }, () => this.#send());
  }

  stop(): void {
    this.#stopped = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  async #send(): Promise<void> {
    while (!this.#stopped) {
      // A session that ends early hands in nothing more; the next one goes on.
      const ended = await this.#session().then(
        () => 'in order',
        () => 'early',
      );
      if (ended === 'early') await pause(AGAIN_AFTER_MS);
    }
  }

  async #session(): Promise<void> {
    const socket = connect(this.#port, this.#host);
    this.#sockets.add(socket);
    const reader = createInterface({ input: socket });
    const lines = reader[Symbol.asyncIterator]();
    socket.setTimeout(SILENCE_MS, () => socket.destroy());
    socket.on('error', () => undefined); // told by the end of its lines
    socket.on('close', () => {
      this.#sockets.delete(socket);
      reader.close();
    });
    const answer = async (wanted: string): Promise<void> => {
      for (;;) {
        const { value, done } = await lines.next();
        if (done === true || !value.startsWith(wanted)) throw new Error(`the server said ${value}`);
        if (value[3] !== '-') return;
      }
    };
    const say = async (words: string, wanted: string): Promise<void> => {
      socket.write(`${words}\r\n`);
      await answer(wanted);
    };
    try {
      await answer('220');
      await say('EHLO client.example', '250');
      for (let mails = 0; mails < MAILS_PER_SESSION && !this.#stopped; mails += 1) {
        const number = this.#next++;
        await say('MAIL FROM:<client@example.net>', '250');
        await say('RCPT TO:<nobody@localhost>', '250');
        await say('DATA', '354');
        await say(`Subject: number ${number}\r\n\r\nbody of number ${number}\r\n.`, '250');
        this.accepted.add(number);
        this.#told(number);
      }
      socket.end('QUIT\r\n');
    } catch (error) {
      socket.destroy();
      throw error;
    }
  }
}
