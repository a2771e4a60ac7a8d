/**
 * Lets two nodes find out whether their digests are equal, and nothing else. A plain or a salted digest would let its
 * receiver try passwords at leisure.
 *
 * Each node has a secret number, and multiplies points of a curve by it. The order of two multiplications does not
 * matter. So equal digests end at the same point after both nodes have multiplied them, while a point is useless to
 * anyone who lacks one of the numbers.
 *
 * Reference: Huberman, Franklin and Hogg, "Enhancing privacy and trust in electronic communities" (1999).
 */
import { createECDH, createHash, ECDH } from 'node:crypto';

/** Its order is prime, so a point does not even tell which subgroup the digest has hit. */
const CURVE = 'prime256v1';
/** A point is written as its x coordinate in hex. Both points with that x give the same x when they are multiplied. */
const COMPRESSED = '02';

export class Blinding {
  readonly #secret = createECDH(CURVE);

  constructor() {
    this.#secret.generateKeys();
  }

  /** The first multiplication. With the path in it, equal files under two names do not look alike. */
  blind(path: string, digest: string): string {
    for (let attempt = 0; ; attempt += 1) {
      const x = createHash('sha256').update(`${attempt} ${digest} ${path}`).digest('hex');
      if (isPoint(x)) return this.reblind(x);
    }
  }

  /** The second multiplication, of a point from the other node. @throws Error if it is no point */
  reblind(point: string): string {
    return this.#secret.computeSecret(COMPRESSED + point, 'hex', 'hex');
  }
}

/** Every second number is the x coordinate of a point. */
function isPoint(x: string): boolean {
  try {
    ECDH.convertKey(COMPRESSED + x, CURVE, 'hex');
    return true;
  } catch {
    return false;
  }
}
