/** `npm run bench -- witness [--clusters N] [--rounds N]`: the memory of `holdfast witness`, as one line of JSON. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { layOutWitness } from '../config/package/layout.ts';
import { INSTALLED } from '../config/package/native.ts';
import { witnessFootprint } from '../test/daemon/witness/footprint.ts';

const { values } = parseArgs({
  options: {
    clusters: { type: 'string', default: '200' },
    rounds: { type: 'string', default: '50' },
  },
});
const stage = mkdtempSync(join(tmpdir(), 'holdfast-bench-'));
try {
  await layOutWitness(stage, '0.0.0', INSTALLED);
  const argv = ['sh', join(stage, 'usr/bin/holdfast-witness')];
  console.log(
    JSON.stringify(await witnessFootprint(argv, Number(values.clusters), Number(values.rounds))),
  );
} finally {
  rmSync(stage, { recursive: true });
}
