/** The program `holdfast-witness`. It may be killed at any moment: each answer was on its disk first. */
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { HoldfastError, messageOf, problem } from '../../../../lib/error.ts';
import { shareMallocArenas } from '../../../../linux/host/malloc.ts';
import { unmapUnusedCode } from '../../../../linux/host/unused-code.ts';
import { WITNESS_OPTIONS } from './options.ts';
import { startWitness } from './server.ts';

/** As `holdfast run` (cli/exit-codes.ts). */
const NOT_STARTED = 7;

async function main(): Promise<void> {
  shareMallocArenas();
  const option = (name: keyof typeof WITNESS_OPTIONS) =>
    ({ type: 'string', default: WITNESS_OPTIONS[name][2] }) as const;
  const { values } = parseArgs({
    options: {
      listen: option('listen'),
      'data-directory': option('data-directory'),
      'max-clusters': option('max-clusters'),
      help: { type: 'boolean' },
    },
  });
  if (values.help) return printHelp();
  const [, named, port] = /^(?:(.+):)?(\d+)$/.exec(values.listen) ?? [];
  if (port === undefined) return fail('--listen expects PORT or HOST:PORT');
  if (!/^\d+$/.test(values['max-clusters'])) return fail('--max-clusters expects a number');
  const witness = await startWitness({
    host: named?.replace(/^\[|\]$/g, ''),
    port: Number(port),
    directory: values['data-directory'],
    maxClusters: Number(values['max-clusters']),
  });
  // The first process of a container ignores a signal without a handler.
  for (const signal of ['SIGTERM', 'SIGINT']) process.once(signal, () => void witness.stop());
  process.stdout.write(
    `The witness listens. Its address is ${named ?? hostname()}:${witness.port}/${witness.key}\n` +
      `A new cluster needs the secret in ${resolve(witness.secretPath)}\n`,
  );
  unmapUnusedCode();
}

function printHelp(): void {
  process.stdout.write('Votes for Holdfast clusters of two servers. Options:\n');
  for (const [name, [value, meaning, usual]] of Object.entries(WITNESS_OPTIONS)) {
    process.stdout.write(`  --${`${name} ${value}`.padEnd(24)}${meaning} (default: ${usual})\n`);
  }
}

function fail(error: unknown): void {
  const { code, cause, remedy } = problem('WITNESS_NOT_STARTED');
  const detail = error instanceof HoldfastError ? error.context['detail'] : messageOf(error);
  process.stderr.write(`${code}: ${cause}\n  ${detail}\n  remedy: ${remedy}\n`);
  process.exitCode = NOT_STARTED;
}

await main().catch(fail);
