/**
 * Gives numbers to plain values, by a fingerprint of 62 bits, and keeps no value. Among ten million values, two share a
 * fingerprint with a probability of 1 in 100,000. The names of fields are left out, so their order must be fixed.
 */
import { PairMap } from './tables.ts';

const TAGS = { null: -1, false: -2, true: -3, opens: -4, closes: -5, firstText: -6 } as const;

export class ValueMap {
  readonly #numbers = new PairMap();
  readonly #texts = new Map<string, number>();
  #size = 0;
  #low = 0;
  #high = 0;

  /** A new value gets the next number, from 0 on. */
  numberOf(value: unknown): number {
    this.#low = 0x1b873593;
    this.#high = 0x2545f491;
    this.#read(value);
    const known = this.#numbers.get(this.#low >>> 2, this.#high);
    if (known !== -1) return known;
    this.#numbers.set(this.#low >>> 2, this.#high, this.#size);
    return this.#size++;
  }

  #read(value: unknown): void {
    if (typeof value === 'number') this.#mix(value);
    else if (typeof value === 'boolean') this.#mix(value ? TAGS.true : TAGS.false);
    else if (typeof value === 'string') this.#mix(this.#tagOf(value));
    else if (value === null) this.#mix(TAGS.null);
    else {
      this.#mix(TAGS.opens);
      const fields = value as Record<string, unknown>;
      if (Array.isArray(value)) for (const item of value) this.#read(item);
      else for (const name in fields) this.#read(fields[name]);
      this.#mix(TAGS.closes);
    }
  }

  #tagOf(text: string): number {
    const known = this.#texts.get(text);
    if (known !== undefined) return known;
    const tag = TAGS.firstText - this.#texts.size;
    this.#texts.set(text, tag);
    return tag;
  }

  #mix(word: number): void {
    const low = Math.imul(this.#low ^ word, 0x85ebca6b);
    const high = Math.imul((this.#high + word) | 0, 0xcc9e2d51);
    this.#low = low ^ (low >>> 15);
    this.#high = high ^ (high >>> 13);
  }
}
