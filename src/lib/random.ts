/** The only source of chance in pure modules. `below(n)` returns an integer in [0, n). */
export type Random = {
  below(bound: number): number;
};

/**
 * A small seeded generator (sfc32, Chris Doty-Humphrey, PractRand). One seed always gives the same
 * sequence, so simulations and traces can be replayed. Do not use it for secrets.
 */
export class SeededRandom implements Random {
  private a = 0x9e3779b9 | 0;
  private b = 0x243f6a88 | 0;
  private c: number;
  private counter = 1;

  constructor(seed: number) {
    this.c = seed | 0;
    for (let i = 0; i < 12; i += 1) this.below(1);
  }

  below(bound: number): number {
    const { a, b, c, counter } = this;
    const t = (((a + b) | 0) + counter) | 0;
    this.counter = (counter + 1) | 0;
    this.a = b ^ (b >>> 9);
    this.b = (c + (c << 3)) | 0;
    this.c = (((c << 21) | (c >>> 11)) + t) | 0;
    return Math.floor(((t >>> 0) / 0x1_0000_0000) * bound);
  }
}

export function seededRandom(seed: number): Random {
  return new SeededRandom(seed);
}
