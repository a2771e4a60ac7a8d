/**
 * What a commit costs in a cluster of three daemons, beside the floor of this
 * machine and beside etcd in the same run. `npm run bench -- raft [--json] [--rounds N] [--kills N]
 * [--no-etcd] [--profile DIRECTORY] [--save]`; the last line is one JSON object.
 * What is measured and what is not: `raft/README.md`.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { findEtcd } from './raft/etcd-packages.ts';
import { measure } from './raft/measure.ts';
import { endAllOnExit, passOnNiceness } from './raft/processes.ts';
import { table } from './raft/table.ts';
import { resultsDirectory } from './results.ts';

const { values } = parseArgs({
  options: {
    json: { type: 'boolean', default: false },
    rounds: { type: 'string', default: '3' },
    kills: { type: 'string', default: '12' },
    'no-etcd': { type: 'boolean', default: false },
    /** Where our members leave their CPU profiles. */
    profile: { type: 'string' },
  },
});

function say(line: string): void {
  process.stderr.write(`${line}\n`);
}

endAllOnExit();
passOnNiceness(process.pid);
const directory = mkdtempSync(join(tmpdir(), 'holdfast-raft-'));
try {
  const { cluster, etcd, floor, machineLoad } = await measure({
    directory,
    rounds: Number(values.rounds),
    kills: Number(values.kills),
    etcd: values['no-etcd'] ? null : findEtcd(say),
    execArgv: values.profile === undefined ? [] : ['--cpu-prof', '--cpu-prof-dir', values.profile],
    say,
  });
  const machine = {
    processors: availableParallelism(),
    model: cpus()[0]?.model ?? '',
    node: process.version,
    loadAverage: machineLoad,
  };
  const result = { cluster, floor, etcd, machine };
  if (!values.json) process.stdout.write(`${table(result)}\n`);
  const line = JSON.stringify(result);
  mkdirSync(resultsDirectory(), { recursive: true });
  writeFileSync(join(resultsDirectory(), 'raft.json'), `${JSON.stringify(result, null, 2)}\n`);
  process.stdout.write(`${line}\n`);
} finally {
  rmSync(directory, { recursive: true, force: true });
}
