/**
 * Measures when a process with the daemon's priority did not get to run: on the host, and in each guest that has its
 * own kernel. Holdfast may rightly take such a stall for a fault, so a round with one says little about timing.
 */
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { installProgram } from '../c-program.ts';
import { LabError } from '../kernel/index.ts';
import type { Lab, Machine } from '../lab.ts';
import { LogTail } from './log-tail.ts';
import type { Stall } from './record.ts';

const AS_THE_DAEMON = ['setsid', 'chrt', '--other', '0', 'nice', '-n', '-10'];
const READ_EVERY_MS = 100;

export class StallMeter {
  readonly #lab: Lab;
  readonly #limitMs: number;
  #stalls: Stall[] = [];
  #hasEnded = false;
  #reader: NodeJS.Timeout | undefined;

  /** Shorter stalls than `limitMs` are not noted. */
  constructor(lab: Lab, limitMs: number) {
    this.#lab = lab;
    this.#limitMs = Math.round(limitMs);
  }

  /** The meters end with the laboratory. */
  async start(): Promise<void> {
    const lab = this.#lab;
    const program = await installProgram(lab, join(import.meta.dirname, 'stall-meter.c'));
    const meter = lab.client.spawn([...AS_THE_DAEMON, program.onHost, `${this.#limitMs}`]);
    createInterface(meter.stdout).on('line', (ms) => this.#note('host', Number(ms)));
    meter.on('exit', () => (this.#hasEnded = true));

    const tails = lab.nodes.map((node) => new LogTail(node, 'end', 'stalls.log'));
    this.#reader = setInterval(() => {
      for (const { node, event } of tails.flatMap((tail) => tail.read())) {
        const stallMs = Number(event);
        if (!this.#wasFrozen(node, Date.now() - stallMs)) this.#note(`node${node}`, stallMs);
      }
    }, READ_EVERY_MS);
  }

  /** Call it after each boot of a node. */
  async startOn(node: Machine): Promise<void> {
    if (this.#lab.kind !== 'kernel') return;
    await node.ok(
      `${AS_THE_DAEMON.join(' ')} /lab/stall-meter ${this.#limitMs} >>/lab/stalls.log &`,
    );
  }

  stop(): void {
    clearInterval(this.#reader);
  }

  /** The stalls since the last call. @throws LabError if the meter has ended, and so would see none */
  take(): readonly Stall[] {
    if (this.#hasEnded) throw new LabError('EXPECTATION_FAILED', 'the meter of stalls has ended');
    return this.#stalls.splice(0);
  }

  #note(where: string, durationMs: number): void {
    this.#stalls.push({ where, fromAt: Date.now() - durationMs, durationMs });
  }

  #wasFrozen(node: number, sinceAt: number): boolean {
    const entries = this.#lab.journal.since(sinceAt);
    return entries.some((entry) => entry.kind === 'frozen' && entry.node === node);
  }
}
