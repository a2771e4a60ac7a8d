/** Saves the trace, the logs and the console of each node, because a laboratory removes its own directory. */
import { cpSync, existsSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { Lab } from './lab.ts';

/** Returns a new directory with one folder for each node. `holdfast debug replay` takes the whole directory. */
export function keepTraces(lab: Lab, label: string): string {
  const directory = mkdtempSync(join(tmpdir(), `holdfast-${label}-`));
  for (const { name, share } of lab.nodes) {
    const shared = ['daemon.log', 'systemd.log', 'trace'].map((file) => join(share, file));
    for (const from of [...shared, join(lab.directory, `${name}.console`)].filter(existsSync))
      cpSync(from, join(directory, name, basename(from)), { recursive: true });
  }
  return directory;
}
