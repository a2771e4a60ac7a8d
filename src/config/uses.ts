/** Finds duplicates among names, numbers, endpoints and the layers of a disk. The second use is the fault. */
import type { Path } from './fault.ts';
import type { Source } from './source.ts';

export class Uses {
  readonly #source: Source;
  readonly #seen = new Map<string, Path>();

  constructor(source: Source) {
    this.#source = source;
  }

  /** Reports a fault if this `kind` and `value` were used before. Returns whether this is the first use. */
  use(
    code: 'DUPLICATE_NAME' | 'DUPLICATE_ADDRESS',
    kind: string,
    value: string | number,
    path: Path,
  ): boolean {
    const key = `${kind}\u0000${value}`;
    const first = this.#seen.get(key);
    if (first === undefined) {
      this.#seen.set(key, path);
      return true;
    }
    const where = this.#source.lineOf(first);
    const remedy = `change this ${kind}, or remove one of the two`;
    this.#source.error(code, path, `${kind} ${value} is already used in ${where}`, remedy);
    return false;
  }

  /** Marks a first use without complaint: several partitions may share one disk. */
  claim(kind: string, value: string | number, path: Path): void {
    const key = `${kind}\u0000${value}`;
    if (!this.#seen.has(key)) this.#seen.set(key, path);
  }
}
