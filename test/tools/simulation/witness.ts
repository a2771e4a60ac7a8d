/** The store of a simulated witness. Commands reach it over the storage network, with all its faults. */

import { parseRecord } from '../../../src/daemon/witness/io/record-text.ts';
import type { WitnessStore } from '../../../src/daemon/witness/store.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import type { FreezableClock } from './freezable-clock.ts';
import type { San } from './san.ts';

export const WITNESS_ADDRESS = 'disk:naa.600f';
const KEPT_COPIES = 200;
const WELL = { isGone: false, losesAnswers: false, swapsLateMs: 0, readsLateMs: 0 };

export class SimulatedWitness {
  readonly trouble = { ...WELL };
  /** This host alone does not reach it. */
  hiddenFrom: string | null = null;
  text = '';
  readonly #san: San;
  /** Earlier texts, oldest first. */
  readonly #copies: string[] = [];
  #isPutBack = false;

  constructor(san: San) {
    this.#san = san;
  }

  heal(): void {
    Object.assign(this.trouble, WELL);
  }

  putBack(changes: number): void {
    this.text = this.#copies.at(-changes) ?? this.#copies[0] ?? '';
    this.#isPutBack = true;
  }

  /** `seen` gives the newest record that the daemon remembers. */
  open(host: string, kernel: FreezableClock, seen: () => Seen): WitnessStore {
    const send = <T>(lateMs: Millis, work: () => T): Promise<T> =>
      new Promise((resolve, reject) => {
        this.#san.send<{ readonly value: T }>({
          host,
          path: 'a',
          kernel,
          lateMs,
          arrive: (reply) => {
            if (this.trouble.isGone || this.hiddenFrom === host) return;
            if (this.#isPutBack && !this.#canNotice(seen())) this.text = '';
            const value = work();
            if (!this.trouble.losesAnswers) reply({ value });
          },
          answer: (what) =>
            typeof what === 'string' ? reject(new Error(what)) : resolve(what.value),
        });
      });
    return {
      read: () => send(this.trouble.readsLateMs, () => this.text),
      swap: ({ expected, next }) =>
        send(this.trouble.swapsLateMs, () => this.#swap(expected, next)),
      close: async () => undefined,
    };
  }

  /** No protocol survives an old copy that a daemon cannot tell from the newest. Such a daemon finds a blank store. */
  #canNotice(seen: Seen): boolean {
    const record = parseRecord(this.text);
    return (
      seen?.generation === record?.generation && (seen?.sequence ?? 0) > (record?.sequence ?? 0)
    );
  }

  #swap(expected: string, next: string): boolean {
    if (this.text !== expected) return false;
    if (this.#copies.push(expected) > KEPT_COPIES) this.#copies.shift();
    this.text = next;
    this.#isPutBack &&= parseRecord(next)?.generation === parseRecord(expected)?.generation;
    return true;
  }
}

type Seen = ReturnType<typeof parseRecord>;
