/**
 * The demo's PostgreSQL clients. They are the libpq program of `npm run bench -- clients`, and the outage comes from
 * that benchmark's code, so the two figures are comparable. `psql` counts the rows.
 */
import { setTimeout as pause } from 'node:timers/promises';
import {
  type ClientEvent,
  experienceOf,
  lostWrites,
  readyMsOf,
} from '../../../benchmarks/clients/experience.ts';
import { postgresql } from '../../../benchmarks/clients/services.ts';
import {
  LEAST_AGE_MS,
  LONG_COMMAND_MS,
  startClients,
  type Trial,
} from '../../../benchmarks/clients/trial.ts';
import type { Clients, Count, Tally } from '../../../src/demo/stage.ts';
import { monotonicClock } from '../../../src/linux/clock.ts';
import type { ClientProcess } from '../lab/kernel/client.ts';
import { until } from '../until.ts';

type Options = Pick<Trial, 'client' | 'program' | 'login'>;

const LIMIT_MS = 120_000;
const { now } = monotonicClock;

export class PostgresqlClients implements Clients {
  readonly #options: Options;
  readonly #events: ClientEvent[] = [];
  #process: ClientProcess | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  async outageDuring(action: () => Promise<void>): Promise<number> {
    const options = { ...this.#options, clients: 'all' } as const;
    this.#process ??= startClients(options, options.login.address, this.#events);
    await this.#writtenAfter(now());
    await pause(LEAST_AGE_MS);
    const faultMs = now();
    await action();
    const readyMs = await this.#until('a login to the next server', () =>
      readyMsOf(this.#events, faultMs),
    );
    await this.#writtenAfter(readyMs);
    return experienceOf(this.#events, { faultMs, endMs: now() }).outageMs;
  }

  async compare(): Promise<Tally> {
    const { client, login } = this.#options;
    const events = [...this.#events];
    const rows = await client.run(postgresql.receipts(login), LONG_COMMAND_MS);
    const acknowledged = events.filter(({ kind }) => kind === 'stored').length;
    return { acknowledged, lost: lostWrites(events, rows) };
  }

  async count(): Promise<Count> {
    this.stop();
    const { acknowledged, lost } = await this.compare();
    const message = `${acknowledged} rows were committed, and ${lost} of them are missing from the table`;
    return { acknowledged, lost, findings: [{ ok: acknowledged > 0 && lost === 0, message }] };
  }

  stop(): void {
    this.#process?.kill('SIGKILL');
  }

  #writtenAfter(sinceMs: number): Promise<boolean> {
    return this.#until('a client writes', () =>
      this.#events.some(({ kind, endedMs }) => kind === 'stored' && endedMs >= sinceMs),
    );
  }

  #until<T>(what: string, look: () => T | null | false): Promise<T> {
    const lastEvents = () => JSON.stringify(this.#events.slice(-5));
    return until(look, { what, limitMs: LIMIT_MS, intervalMs: 100 }, lastEvents);
  }
}
