/** Makes secrets, and hashes passwords with scrypt (RFC 7914). One hash takes 32 MiB, and runs in the thread pool. */
import { randomBytes, scrypt, timingSafeEqual } from 'node:crypto';

/** One of the settings that OWASP recommends. The prefix names it, so that a later version can raise it. */
const COST = { N: 2 ** 15, r: 8, p: 3, maxmem: 64 << 20 };
const PREFIX = 'scrypt-15-8-3';
export const HASH = new RegExp(`^${PREFIX}:[\\w-]{24}:[\\w-]{43}$`);
export const PASSWORD_LENGTH = { least: 12, most: 256 };

/** 144 random bits in 24 characters. */
export const randomSecret = (): string => randomBytes(18).toString('base64url');

export function hashPassword(password: string, salt = randomSecret()): Promise<string> {
  return new Promise((resolve, reject) => {
    scrypt(password.normalize('NFKC'), salt, 32, COST, (error, key) =>
      error ? reject(error) : resolve(`${PREFIX}:${salt}:${key.toString('base64url')}`),
    );
  });
}

/** Takes equally long without a hash, so the time does not reveal which accounts exist. */
export async function isPassword(password: string, hash = ''): Promise<boolean> {
  return isSame(await hashPassword(password, hash.split(':')[1]), hash);
}

export function isSame(given: string, secret: string): boolean {
  const [a, b] = [Buffer.from(given), Buffer.from(secret)];
  return a.length === b.length && timingSafeEqual(a, b);
}
