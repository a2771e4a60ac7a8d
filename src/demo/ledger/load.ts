/** Runs the ledger's clients (`client.ts`) as a process of their own, and asks them what they have seen. */
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { argvOf } from '../programs.ts';
import { until } from '../until.ts';

export type LoadStatus = {
  readonly acknowledged: number;
  readonly outages: readonly {
    readonly at: number;
    readonly durationMs: number;
    readonly before: string;
    readonly after: string;
    readonly client?: number;
  }[];
  readonly longestGapMs: number;
  readonly probes: number;
  readonly owners: readonly { readonly node: string; readonly epoch: number }[];
  readonly violations: readonly { readonly kind: string; readonly lateMs: number }[];
};
export type LoadVerdict = {
  readonly ok: boolean;
  readonly acknowledged: number;
  readonly lost: number;
  readonly phantom: number;
  readonly examples: readonly string[];
};

type ClientProcess = {
  readonly stdin: Writable;
  readonly stdout: Readable;
  readonly stderr: Readable;
};
export type Spawn = (argv: readonly string[]) => ClientProcess;

const answerLimitMs = 60_000;

/** The ledger's client as a process. */
export class Load {
  readonly #process: ClientProcess;
  readonly #said: Record<string, unknown>[] = [];

  /** `spawn` starts a process where the clients are; it must end with this process. */
  constructor(spawn: Spawn, endpoint: string, args: readonly string[] = []) {
    this.#process = spawn([...argvOf('demo-client'), endpoint, ...args]);
    collect(this.#process, (line) => this.#said.push(line));
  }

  status(): Promise<LoadStatus> {
    return this.#ask('status', 'status') as Promise<LoadStatus>;
  }

  /** No more appends; the last status. */
  stop(): Promise<LoadStatus> {
    return this.#ask('stop', 'stopped') as Promise<LoadStatus>;
  }

  verify(): Promise<LoadVerdict> {
    return this.#ask('verify', 'verdict') as Promise<LoadVerdict>;
  }

  async waitForAcknowledged(more: number, limitMs: number): Promise<LoadStatus> {
    const before = (await this.status()).acknowledged;
    return until(
      async () => {
        const status = await this.status();
        return status.acknowledged >= before + more && status;
      },
      { what: `${more} more acknowledged records`, limitMs, intervalMs: 50 },
    );
  }

  async #ask(command: string, event: string): Promise<unknown> {
    const from = this.#said.length;
    this.#process.stdin.write(`${command}\n`);
    return until(
      () =>
        this.#said.slice(from).find((line) => line['event'] === event || line['event'] === 'error'),
      { what: `the load generator answers ${command}`, limitMs: answerLimitMs, intervalMs: 5 },
    ).then((line) => {
      if (line['event'] === 'error') throw new Error(String(line['detail']));
      return line;
    });
  }
}

/** Calls `each` for each line of JSON that the process prints. */
export function collect(child: ClientProcess, each: (line: Record<string, unknown>) => void): void {
  createInterface({ input: child.stdout }).on('line', (line) => each(JSON.parse(line)));
  child.stderr.pipe(process.stderr);
  child.stdin.on('error', () => {}); // It ended: the next question to it times out.
}
