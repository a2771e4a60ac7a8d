/**
 * `npm run bench -- peers`: how long clients wait when the owner of a service loses its power, with Holdfast and with
 * other cluster managers. All rows have the same laboratory and the same clients, and they take turns.
 * The last line of the output is the result.
 */
import { loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import { messageOf } from '../../src/lib/error.ts';
import { keepTraces } from '../../test/tools/lab/keep-traces.ts';
import { LabError } from '../../test/tools/lab/kernel/index.ts';
import { isLabKind } from '../../test/tools/lab/open-lab.ts';
import { provide } from '../../test/tools/sandbox/packages.ts';
import { count, LOAD_OPTIONS, loadFrom } from '../clients/options.ts';
import { keepResults } from '../results.ts';
import { DISK_TUNINGS } from './postgresql.ts';
import { chosenRows, PROGRAMS, type Row, type Setting } from './rows.ts';
import { lineOf, type Measurement, titleOf, turnsOf, verdictOf } from './summary.ts';

const OPTIONS = {
  runs: { type: 'string', default: '3' },
  peer: { type: 'string' },
  tuning: { type: 'string' },
  ...LOAD_OPTIONS,
  lab: { type: 'string', default: 'native' },
  json: { type: 'boolean', default: false },
} as const;

/** A row, and what was measured of it so far. */
type Progress = Row & { readonly runs: Measurement[]; readonly failures: string[] };

const say = (line: string): void => void process.stderr.write(`${line}\n`);

async function measureOnce(row: Row, setting: Setting): Promise<Measurement> {
  const lab = await row.open(setting);
  try {
    return await row.measure(lab, setting);
  } catch (error) {
    say(`kept for a look: ${keepTraces(lab, row.peer)}`);
    throw error;
  } finally {
    await lab.down();
  }
}

/** A run that fails is noted in its row, and the row gets its later turns all the same. */
async function takeTurn(row: Progress, setting: Setting): Promise<void> {
  const title = `${titleOf(row)}, run ${row.runs.length + row.failures.length + 1}`;
  try {
    const run = await measureOnce(row, setting);
    row.runs.push(run);
    say(`${title}: ${JSON.stringify(run)}`);
  } catch (error) {
    row.failures.push(String(error).split('\n')[0] ?? '');
    say(`${title}: ${error}`);
  }
}

async function main(): Promise<void> {
  const { values } = parseArgs({ options: OPTIONS });
  const { lab: kind } = values;
  if (!isLabKind(kind)) throw new LabError('USAGE', '--lab needs native or kernel');
  const setting: Setting = { kind, load: loadFrom(values), say };
  const rounds = count('runs', values.runs);
  const rows = chosenRows(values, kind).map(
    (row): Progress => ({ ...row, runs: [], failures: [] }),
  );
  for (const { peer } of rows) provide(PROGRAMS[peer] ?? {}, say);

  const before = loadavg();
  for (const row of turnsOf(rows, rounds)) await takeTurn(row, setting);
  const load = { before, after: loadavg() };

  const table = rows.map((row) => ({
    ...lineOf(row),
    ...(row.maxWalSize !== null && { maxWalSize: row.maxWalSize, pgbench: setting.load }),
    load,
  }));
  keepResults(`peers-${kind}`, table, ['peer', 'tuning']);
  for (const line of table) say(JSON.stringify(line));
  const verdict = verdictOf(rows, DISK_TUNINGS);
  console.log(JSON.stringify({ lab: kind, fault: 'power-loss', ...verdict, peers: table }));
  if (!verdict.complete) process.exitCode = 1;
}

try {
  await main();
} catch (error) {
  say(messageOf(error));
  process.exitCode = error instanceof LabError && error.code === 'USAGE' ? 2 : 1;
}
