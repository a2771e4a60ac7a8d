/** The pages of the manual, for the tests that read it and the tools that write parts of it. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const REPOSITORY = join(import.meta.dirname, '../..');

/** The text of each page, by its path in the repository. */
export function manualPages(): ReadonlyMap<string, string> {
  const paths = globSync('docs/**/*.md', { cwd: REPOSITORY }).toSorted();
  return new Map(paths.map((path) => [path, readFileSync(join(REPOSITORY, path), 'utf8')]));
}
