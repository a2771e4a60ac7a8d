/**
 * What a command said, kept within a bound. Whoever reads an answer wants all of it or none; whoever asks
 * only for a status wants the last words, however much came before them.
 */

/** More is nobody's answer. */
const ALL_BYTES = 4 * 1024 * 1024;
/** Of each output, where only the end matters. */
const END_BYTES = 64 * 1024;

export type Keep = 'all' | 'end';

export class CapturedOutput {
  readonly #keep: Keep;
  readonly #words = { stdout: new Words(), stderr: new Words() };
  #bytes = 0;

  constructor(keep: Keep) {
    this.#keep = keep;
  }

  get stdout(): string {
    return this.#words.stdout.text;
  }

  get stderr(): string {
    return this.#words.stderr.text;
  }

  /** It has said more than an answer may be long. */
  get tooMuch(): boolean {
    return this.#bytes > ALL_BYTES;
  }

  add(to: 'stdout' | 'stderr', chunk: Buffer): void {
    this.#bytes += chunk.length;
    if (this.#keep === 'end') this.#words[to].add(chunk, END_BYTES);
    else if (!this.tooMuch) this.#words[to].add(chunk, ALL_BYTES);
  }
}

class Words {
  readonly #chunks: Buffer[] = [];
  #bytes = 0;

  get text(): string {
    return Buffer.concat(this.#chunks).toString('utf8');
  }

  /** Whole chunks go from the front while `most` bytes are left without them. */
  add(chunk: Buffer, most: number): void {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    for (;;) {
      const [first] = this.#chunks;
      if (first === undefined || this.#bytes - first.length < most) return;
      this.#chunks.shift();
      this.#bytes -= first.length;
    }
  }
}
