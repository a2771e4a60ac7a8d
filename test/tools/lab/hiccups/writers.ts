/** Clients that commit rows to PostgreSQL without end. Each keeps its connection for as long as the server does. */

import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import type { Client, ClientProcess } from '../kernel/client.ts';
import { PSQL } from '../psql.ts';

export const SCHEMA = 'create table receipts (word uuid, padding text)';

const WRITERS = 2;
const RECONNECT_MS = 1_000;
/** psql prints a row only after its commit. */
const WRITE = `insert into receipts values (gen_random_uuid(), repeat('x', 1500)) returning word \\watch 0.1\n`;

export class Writers {
  readonly acknowledged: string[] = [];
  /** How often a connection that had worked has ended. */
  broken = 0;
  lastError = '';
  readonly #running = new Set<ClientProcess>();
  #isOver = false;

  /** @param target a connection string of libpq */
  constructor(client: Client, target: string) {
    for (let i = 0; i < WRITERS; i += 1) void this.#keepWriting(client, target);
  }

  stop(): void {
    this.#isOver = true;
    for (const psql of this.#running) psql.kill();
  }

  async #keepWriting(client: Client, target: string): Promise<void> {
    while (!this.#isOver) {
      const psql = client.spawn([PSQL, '-XAtq', target]);
      let hasWorked = false;
      this.#running.add(psql);
      // psql may have ended before it reads. Its own error says why.
      psql.stdin.on('error', () => undefined).end(WRITE);
      psql.stderr.on('data', (text) => (this.lastError = String(text)));
      createInterface(psql.stdout).on('line', (line) => {
        if (!/^[0-9a-f-]{36}$/.test(line)) return;
        hasWorked = true;
        this.acknowledged.push(line);
      });
      await once(psql, 'close');
      this.#running.delete(psql);
      if (hasWorked) this.broken += 1;
      await pause(RECONNECT_MS);
    }
  }
}
