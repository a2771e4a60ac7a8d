/**
 * `npm run demo`: two failovers and a switchover while clients write. It runs on the first stage that this machine
 * can provide, unless an option names one. See `USAGE`.
 */

import { parseArgs } from 'node:util';
import { DEFAULT_TIMEOUTS } from '../../../src/cluster/timing.ts';
import { Narrator } from '../../../src/demo/narrator.ts';
import { runScenario } from '../../../src/demo/scenario.ts';
import { messageOf } from '../../../src/lib/error.ts';
import { LabError } from '../lab/kernel/index.ts';
import { GUEST_TIMEOUTS } from '../lab/lab-config.ts';
import { PackagesMissing } from '../sandbox/packages.ts';
import { enterSandbox, whyNoSandbox } from '../sandbox/sandbox.ts';
import { isSystem, SYSTEMS } from '../sandbox/systems.ts';
import { runBundledDemo } from './bundled.ts';
import { kernelStage } from './kernel-stage.ts';
import type { LabStage } from './lab-stage.ts';
import { nativeStage } from './native-stage.ts';

const USAGE = `usage: npm run demo -- [--kernel | --embedded] [--system NAME] [--patient] [--json]

As root on Debian 12 or 13, the demo runs the README's shop.yaml with PostgreSQL and an iSCSI target.

  --kernel    give each node its own Linux kernel, and run a small record server (slower; needs root)
  --embedded  run \`holdfast demo\`: three daemons on loopback, with an emulated disk (the default without root)
  --system    use the packages of another release: ${Object.keys(SYSTEMS).join(', ')}
  --patient   use long timeouts, for a very busy machine
  --json      print the report on standard output, and the progress on standard error`;

function exitWithUsage(cause: string): never {
  process.stderr.write(`${cause}\n${USAGE}\n`);
  process.exit(2);
}

function readOptions() {
  const flag = { type: 'boolean', default: false } as const;
  const flags = { kernel: flag, embedded: flag, patient: flag, json: flag, help: flag };
  try {
    return parseArgs({ options: { ...flags, system: { type: 'string' } } }).values;
  } catch (error) {
    return exitWithUsage(messageOf(error));
  }
}

const { kernel, embedded, patient, json, help, system } = readOptions();
if (help) {
  console.log(USAGE);
  process.exit(0);
}
if (embedded && (kernel || system !== undefined))
  exitWithUsage('--embedded excludes --kernel and --system');
if (system !== undefined && !isSystem(system)) exitWithUsage(`unknown system "${system}"`);

const narrator = new Narrator({ json, patient });
const { say } = narrator;

const openNative = () => nativeStage(say, patient ? GUEST_TIMEOUTS : DEFAULT_TIMEOUTS);
const openKernel = () => kernelStage(say, patient);
const openEmbedded = () =>
  runBundledDemo([...(json ? ['--json'] : []), ...(patient ? ['--patient'] : [])]);

/** Falls back only if the machine lacks something. Any other failure must show. */
const ifUnavailable = (name: string, next: () => Promise<LabStage>) => (error: unknown) => {
  const isLack =
    error instanceof PackagesMissing ||
    (error instanceof LabError && error.code === 'PACKAGES_MISSING');
  if (!isLack) throw error;
  say(`${name} cannot run here: ${error.message.split('\n')[0]}`);
  return next();
};

async function openStage(): Promise<LabStage> {
  if (embedded) return await openEmbedded();
  const isChosen = kernel || system !== undefined;
  const lack = whyNoSandbox();
  if (lack !== null) {
    const cause = `a real disk and real mounts need root on Debian 12 or 13, but ${lack}`;
    if (isChosen) throw new Error(cause);
    say(`running the embedded demo: ${cause}`);
    return await openEmbedded();
  }
  enterSandbox([], system !== undefined && isSystem(system) ? system : undefined);
  if (isChosen) return await (kernel ? openKernel() : openNative());
  return await openNative()
    .catch(ifUnavailable('the PostgreSQL demo', openKernel))
    .catch(ifUnavailable('the demo with user-mode kernels', openEmbedded));
}

try {
  const stage = await openStage();
  try {
    narrator.report(await runScenario(stage, narrator));
  } finally {
    await stage.down();
  }
  say('To try a cluster yourself, run `npm start`.');
} catch (error) {
  narrator.fail(error);
}
process.exit();
