/** A load generator that runs beside the clients, and how soon its throughput is back after a fault. */
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { monotonicClock } from '../../src/linux/clock.ts';
import type { ClientProcess } from '../../test/tools/lab/kernel/client.ts';
import { quantile } from '../quantile.ts';
import type { Service } from './services.ts';

/** The transactions of the second that has ended at `atMs`. */
export type Rate = { readonly atMs: number; readonly perSecond: number };

const SHARE_THAT_IS_BACK = 0.9;
/** A throughput that is not back by then counts as back at that time. */
const LONGEST_WARM_UP_MS = 60_000;

const { now } = monotonicClock;

export class Generator {
  readonly process: ClientProcess;
  /** Empty if the generator prints no progress. */
  readonly rates: Rate[] = [];
  /** Its last line that was no progress. */
  complaint = '';

  constructor(process: ClientProcess, { rateIn }: Pick<Service, 'rateIn'>) {
    this.process = process;
    process.stdout.resume();
    createInterface(process.stderr).on('line', (line) => {
      const perSecond = rateIn?.(line) ?? null;
      if (perSecond === null) this.complaint = line;
      else this.rates.push({ atMs: now(), perSecond });
    });
  }

  /** When a second first had 90 % of the usual rate. Null: the generator has ended before that. */
  async untilBack(usualPerSecond: number): Promise<number | null> {
    const untilMs = now() + LONGEST_WARM_UP_MS;
    while (now() < untilMs) {
      const atMs = backAtMs(this.rates, usualPerSecond);
      if (atMs !== null || this.process.exitCode !== null) return atMs;
      await pause(100);
    }
    return untilMs;
  }
}

/** The median of the second half, because the first one warms the caches. */
export function usualRate(rates: readonly Rate[]): number {
  const warm = rates.slice(Math.floor(rates.length / 2));
  return quantile(
    warm.map(({ perSecond }) => perSecond),
    0.5,
  );
}

export function backAtMs(rates: readonly Rate[], usualPerSecond: number): number | null {
  const isBack = ({ perSecond }: Rate) => perSecond >= SHARE_THAT_IS_BACK * usualPerSecond;
  return rates.find(isBack)?.atMs ?? null;
}
