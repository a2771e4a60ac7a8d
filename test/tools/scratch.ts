/** Temporary directories for tests. Each one is removed after the clean-ups that are registered later. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, onTestFinished } from 'vitest';

/** It lasts for one test. Call this in the test, or in `beforeEach`. */
export const scratch = (prefix: string) => create(prefix, onTestFinished);

/** It lasts for all tests of a file or a `describe`. Call this outside tests and hooks. */
export const suiteScratch = (prefix: string) => create(prefix, afterAll);

function create(prefix: string, atTheEnd: (remove: () => void) => void): string {
  const directory = mkdtempSync(join(tmpdir(), prefix));
  atTheEnd(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}
