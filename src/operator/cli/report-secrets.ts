/** Keeps secrets out of `holdfast report`: first where they are defined, then where a message quotes them. */
import { formsOf, HIDDEN, hideWords } from '../../lib/secrets.ts';

/** Any value below these keys may be a password. */
const PRIVATE = /^(parameters|webhook|command)$|secret|password|token/;
/** These parameters name parts of a machine. A log would be useless without them. */
const HARMLESS =
  /^(address|device|directory|disks?|identity|type|unit|agent|parent|on|user|volume|filesystem)(@|$)/;
const FREE_TEXT = /^(detail|why|text|line|cause)$/;

export class Secrets {
  readonly #words = new Set<string>();

  /** Returns the value as JSON without its private values, and remembers those. */
  hide(value: unknown): string {
    return JSON.stringify(value, (key, one) => (PRIVATE.test(key) ? this.#hidden(one, key) : one));
  }

  /** Replaces each remembered word. In JSON it changes only free text, so that the names of groups and nodes stay. */
  scrub(text: string, isJson = false): string {
    if (isJson) {
      const clean = (key: string, one: unknown) =>
        FREE_TEXT.test(key) && typeof one === 'string' ? this.scrub(one) : one;
      return JSON.stringify(JSON.parse(text), clean, 1);
    }
    return hideWords(text, this.#words);
  }

  #hidden(value: unknown, key: string): unknown {
    if (value === null || value === HIDDEN) return value;
    if (Array.isArray(value)) return value.map((one) => this.#hidden(one, key));
    if (typeof value === 'object') {
      return Object.fromEntries(
        Object.entries(value).map(([name, one]) => [name, this.#hidden(one, name)]),
      );
    }
    if (!HARMLESS.test(key)) for (const form of formsOf(String(value))) this.#words.add(form);
    return HIDDEN;
  }
}
