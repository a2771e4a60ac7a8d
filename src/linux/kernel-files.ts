/** Synchronous reads of `/proc`, `/sys`, `/dev` and small files. A file that cannot be read gives an empty answer. */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

export function namesIn(directory: string): readonly string[] {
  return quietly(() => readdirSync(directory), []);
}

/** Without blanks and line ends around it. */
export function textOf(path: string): string {
  return quietly(() => readFileSync(path, 'utf8').trim(), '');
}

export function linkOf(path: string): string {
  return quietly(() => readlinkSync(path), '');
}

export function quietly<T>(look: () => T, otherwise: T): T {
  try {
    return look();
  } catch {
    return otherwise;
  }
}
