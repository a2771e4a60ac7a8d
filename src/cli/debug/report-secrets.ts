/** Keeps secrets out of `holdfast debug report`: first where they are defined, then where a message quotes them. */
import { isParameter } from '../../config/resources.ts';
import { isMap, pick } from '../../config/shape.ts';
import { formsOf, HIDDEN, hideWords } from '../../lib/secrets.ts';

/** Any value below these keys may be a password. */
const PRIVATE = /^(parameters|webhook|command)$|^x-|secret|password|token/;
/** These parameters name parts of a machine. A log would be useless without them. */
const HARMLESS = new RegExp(
  '^(address|device|directory|disks?|identity|legs|vgname|(fs)?type|port|unit|agent|parent|on|user|volume' +
    '|filesystem)(@|$)',
);
/** An anchor below an `x-` key may hold these. They name resources, nodes and groups. */
const NAMES = /^(name|needs|preferred|only|never|with|after|apart)$/;
const FREE_TEXT = /^(detail|why|text|line|cause)$/;

export class Secrets {
  readonly #words = new Set<string>();

  /** Returns the value as JSON without its private values, and remembers those. */
  hide(value: unknown): string {
    return JSON.stringify(value, (key, child) =>
      PRIVATE.test(key) ? this.#hidden(child, key) : child,
    );
  }

  /** The same for a configuration, in which the parameters of a resource stand beside its other keys. */
  hideInFile(file: unknown): string {
    const apart = (value: unknown) =>
      isMap(value)
        ? { ...pick(value, (key) => !isParameter(key)), parameters: pick(value, isParameter) }
        : value;
    const nested = JSON.stringify(file, (key, value) =>
      key === 'resources' && Array.isArray(value) ? value.map(apart) : value,
    );
    return this.hide(JSON.parse(nested));
  }

  /** Replaces each remembered word. In JSON it changes only free text, so that the names of groups and nodes stay. */
  scrub(text: string, isJson = false): string {
    if (isJson) {
      const clean = (key: string, value: unknown) =>
        FREE_TEXT.test(key) && typeof value === 'string' ? this.scrub(value) : value;
      return JSON.stringify(JSON.parse(text), clean, 1);
    }
    return hideWords(text, this.#words);
  }

  #hidden(value: unknown, key: string): unknown {
    if (value === null || value === HIDDEN) return value;
    if (Array.isArray(value)) return value.map((child) => this.#hidden(child, key));
    if (typeof value === 'object') {
      return Object.fromEntries(
        Object.entries(value).map(([name, child]) => [name, this.#hidden(child, name)]),
      );
    }
    if (!HARMLESS.test(key) && !NAMES.test(key))
      for (const form of formsOf(String(value))) this.#words.add(form);
    return HIDDEN;
  }
}
