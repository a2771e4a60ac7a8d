/**
 * `npm run bench -- clients`: what the unmodified clients of a database have of a move and of a power loss. The
 * baseline is the toy, which runs first, or with `--against` another commit, which takes turns with the work tree.
 * With `--replicated` it is the shared disk. The last line of the output is the result.
 */
import { messageOf } from '../../src/lib/error.ts';
import { LabError } from '../../test/tools/lab/kernel/index.ts';
import { bundledProgram, programOfCommit } from '../../test/tools/lab/program.ts';
import { keepResults } from '../results.ts';
import { type Options, readOptions } from './options.ts';
import { besideSharedDisk } from './replicated.ts';
import type { Service } from './services.ts';
import { compared, lastLine, NO_TOY } from './summary.ts';
import { measureToy } from './toy.ts';
import { say, sideOf, takeTurn } from './turn.ts';

const setUpsOf = ({ scenarios }: Options) => new Set(scenarios.map(({ setUp }) => setUp));

async function besideTheToy(options: Options) {
  const { runs, load } = options;
  const toy = await measureToy(runs, say);
  const program = await bundledProgram();
  const sides = options.services.map((service) => sideOf(service, program));
  for (const side of sides) {
    for (const setUp of setUpsOf(options))
      await takeTurn(side, options, { setUp, runs, measuresIdle: setUp === 'recipe' });
  }
  const line = lastLine(
    sides.map(({ result }) => result),
    toy,
  );
  const table = line.services.map((service) => ({ ...service, load, toy: line.toy }));
  keepResults('clients-native', table, ['service', 'recoveryTime']);
  return line;
}

/** The sides take turns in going first, so a host that becomes slower or faster favours neither. */
async function againstCommit(commit: string, service: Service, options: Options) {
  const own = sideOf(service, await bundledProgram(), 'work tree');
  const other = sideOf(service, await programOfCommit(commit), commit);
  for (let round = 0; round < options.runs; round += 1) {
    for (const setUp of setUpsOf(options)) {
      for (const side of round % 2 === 0 ? [other, own] : [own, other])
        await takeTurn(side, options, { setUp, runs: 1, measuresIdle: false });
    }
  }
  const against = { commit, ...compared(own.result, other.result) };
  const line = lastLine([own.result], NO_TOY);
  const table = [{ ...line.services[0], load: options.load, against }];
  keepResults('clients-against', table, ['service', 'recoveryTime']);
  return { ...line, complete: line.complete && other.result.failed === null, against };
}

function measure(options: Options) {
  const { against, isReplicated } = options;
  if (isReplicated) return besideSharedDisk(options);
  return against === null
    ? besideTheToy(options)
    : againstCommit(against.commit, against.service, options);
}

async function main(): Promise<void> {
  const options = readOptions(process.argv.slice(2));
  const line = await measure(options);
  console.log(JSON.stringify({ lab: 'native', load: options.load, ...line }));
  if (!line.complete) process.exitCode = 1;
}

try {
  await main();
} catch (error) {
  say(messageOf(error));
  process.exitCode = error instanceof LabError && error.code === 'USAGE' ? 2 : 1;
}
