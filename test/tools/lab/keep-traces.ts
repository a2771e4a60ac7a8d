/** Saves the trace and the log of each node, because a laboratory removes its own directory. */
import { cpSync, existsSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Lab } from './lab.ts';

/** Returns a new directory with one folder for each node. `holdfast debug replay` takes the whole directory. */
export function keepTraces(lab: Lab, label: string): string {
  const directory = mkdtempSync(join(tmpdir(), `holdfast-${label}-`));
  for (const { name, share } of lab.nodes) {
    for (const file of ['daemon.log', 'systemd.log', 'trace']) {
      const from = join(share, file);
      if (existsSync(from)) cpSync(from, join(directory, name, file), { recursive: true });
    }
  }
  return directory;
}
