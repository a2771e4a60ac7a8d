/** Keeps what explains a slow run: its figures, and the log and the trace of each node. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { keepTraces } from '../../test/tools/lab/keep-traces.ts';
import type { Lab } from '../../test/tools/lab/lab.ts';

/** Returns the directory. */
export function keepEvidence(lab: Lab, fault: string, run: object): string {
  const directory = keepTraces(lab, fault);
  writeFileSync(join(directory, 'run.json'), `${JSON.stringify(run, null, 1)}\n`);
  return directory;
}
