/** Saves the trace, the logs and the console of each node, because a laboratory removes its own directory. */
import { cpSync, existsSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { Lab } from './lab.ts';

/** The last three are those of the other cluster managers in `bench peers`. */
const FILES = ['daemon.log', 'systemd.log', 'trace', 'peer.log', 'corosync.log', 'pacemaker.log'];

/** Returns a new directory with one folder for each node. `holdfast debug replay` takes the whole directory. */
export function keepTraces(lab: Lab, label: string): string {
  const directory = mkdtempSync(join(tmpdir(), `holdfast-${label}-`));
  for (const { name, share } of lab.nodes) {
    const shared = FILES.map((file) => join(share, file));
    for (const from of [...shared, join(lab.directory, `${name}.console`)].filter(existsSync))
      cpSync(from, join(directory, name, basename(from)), { recursive: true });
  }
  return directory;
}
