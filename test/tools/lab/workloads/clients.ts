/**
 * The clients of one service. They write without end, and remember what was acknowledged. Some give up on a write soon
 * and connect again, so they find a new owner. One is patient, so it would also get the late answer of an old owner.
 */
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { messageOf } from '../../../../src/lib/error.ts';
import { lastLook } from '../../until.ts';
import type { ClientProcess } from '../kernel/client.ts';
import type { Machine } from '../lab.ts';
import type { Audit, Restore, Wait, Write } from '../recording/record.ts';
import { waitSilently } from './silent-client.ts';
import { RECEIPT, receiptOf, type Service, type Session, type Workload } from './workload.ts';

type Temper = { readonly limitMs: number; readonly reconnectMs: number };

const PATIENT: Temper = { limitMs: 30_000, reconnectMs: 1_000 };
/** A guest may need seconds for a login. */
export const IMPATIENT = {
  native: { limitMs: 1_500, reconnectMs: 200 },
  kernel: { limitMs: 8_000, reconnectMs: 500 },
} satisfies Record<string, Temper>;
/** In the native back end: while a service is silent, a new write begins this often. */
export const POLLING_MS = IMPATIENT.native.limitMs + IMPATIENT.native.reconnectMs;
const LOAD_RUN_MS = 15_000;
const DELIVERY = { limitMs: 60_000, intervalMs: 500 };

export class Clients {
  /** Of the current round, so far. */
  readonly writes: Write[] = [];
  lastError = '';
  /** Since the start. A run of the load that fails counts as one. */
  failedWrites = 0;
  /** What the runs of the load have complained of, in all rounds. */
  readonly loadErrors: string[] = [];
  /** A service that works answers within this time. */
  readonly patienceMs: number;
  readonly #workload: Workload;
  readonly #service: Service;
  /** A receipt that is found lost is removed, so that only one round reports it. */
  readonly #acknowledged = new Set<string>();
  readonly #sessions = new Set<Session>();
  #load: ClientProcess | undefined;
  #sent = 0;
  #isOver = false;

  constructor(workload: Workload, service: Service) {
    this.#workload = workload;
    this.#service = service;
    this.patienceMs = IMPATIENT[service.lab.kind].limitMs;
  }

  start(): void {
    for (const temper of [IMPATIENT[this.#service.lab.kind], PATIENT])
      void this.#keepWriting(temper);
    const load = this.#workload.load?.(this.#service);
    if (load !== undefined) void this.#keepBusy(load);
  }

  stop(): void {
    this.#isOver = true;
    for (const session of this.#sessions) session.close();
    this.#load?.kill('SIGKILL');
  }

  /** Whether a write that began after `at` was acknowledged. */
  isAnsweredSince(at: number): boolean {
    return this.writes.findLast(({ sentAt }) => sentAt > at) !== undefined;
  }

  /** Compares the service's data with all acknowledgements so far. The clients go on meanwhile. */
  async audit(owner: Machine): Promise<Audit> {
    const { group } = this.#service;
    const expected = [...this.#acknowledged];
    const missingIn = (stored: ReadonlySet<string>) =>
      expected.filter((receipt) => !stored.has(receipt));
    try {
      const stored = await lastLook(
        async () => new Set((await this.#workload.read(this.#service, owner)).match(RECEIPT)),
        (found) => !this.#workload.deliversLater || missingIn(found).length === 0,
        DELIVERY,
      );
      const lost = missingIn(stored);
      for (const receipt of lost) this.#acknowledged.delete(receipt);
      const phantoms = [...stored].filter((receipt) => Number(receipt.split('-')[1]) > this.#sent);
      return { group, lost, phantoms, problem: null };
    } catch (error) {
      return { group, lost: [], phantoms: [], problem: messageOf(error) };
    }
  }

  /** Compares a restore from the service's archive with all acknowledgements so far. Empty: it has no archive. */
  async auditArchive(owner: Machine): Promise<readonly Restore[]> {
    const { group } = this.#service;
    const expected = new Set(this.#acknowledged);
    try {
      const text = await this.#workload.restore?.(this.#service, owner);
      if (text === undefined) return [];
      return [
        { group, lost: [...expected.difference(new Set(text.match(RECEIPT)))], problem: null },
      ];
    } catch (error) {
      return [{ group, lost: [], problem: messageOf(error) }];
    }
  }

  /** Adds a client that sends nothing, if the service bears one. The result ends it. */
  async waitSilently(): Promise<() => readonly Wait[]> {
    const { silentPort: port } = this.#workload;
    if (port === undefined) return () => [];
    const end = await waitSilently(this.#service.lab, { ...this.#service, port });
    return () => [end()];
  }

  /** Opens one more connection. The result tells whether a write still succeeds on it. */
  async holdConnection(): Promise<() => Promise<boolean>> {
    const session = this.#connect(PATIENT);
    if (!(await this.#write(session))) throw new Error(`no connection: ${this.lastError}`);
    return () => this.#write(session);
  }

  async #keepWriting(temper: Temper): Promise<void> {
    while (!this.#isOver) {
      const session = this.#connect(temper);
      while (!this.#isOver && (await this.#write(session))) await pause(this.#workload.thinkMs);
      session.close();
      this.#sessions.delete(session);
      await pause(temper.reconnectMs);
    }
  }

  /** After a failover, a run may wait for a dead connection. So none lasts for long. */
  async #keepBusy(argv: readonly string[]): Promise<void> {
    while (!this.#isOver) {
      this.#load = this.#service.lab.client.spawn(argv);
      const run = this.#load;
      run.stdout.resume();
      run.stderr.on('data', (text) =>
        this.loadErrors.push(...(`${text}`.match(/.*error.*/gi) ?? [])),
      );
      const limit = setTimeout(() => run.kill('SIGKILL'), LOAD_RUN_MS);
      await once(run, 'exit');
      clearTimeout(limit);
      if (!run.killed) this.failedWrites += 1;
      await pause(run.killed ? 0 : PATIENT.reconnectMs);
    }
  }

  #connect({ limitMs }: Temper): Session {
    const session = this.#workload.connect(this.#service, limitMs);
    this.#sessions.add(session);
    return session;
  }

  /** Returns whether the service has acknowledged the write. */
  async #write(session: Session): Promise<boolean> {
    this.#sent += 1;
    const [receipt, sentAt] = [receiptOf(this.#sent), Date.now()];
    try {
      await session.write(receipt);
    } catch (error) {
      this.lastError = messageOf(error);
      this.failedWrites += 1;
      return false;
    }
    this.#acknowledged.add(receipt);
    this.writes.push({ group: this.#service.group, sentAt, answeredAt: Date.now() });
    return true;
  }
}
