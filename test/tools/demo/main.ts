/**
 * `npm run demo [-- --embedded --patient --json]`: a whole failover, twice, on what this machine has. As
 * root on Debian 12: on real kernels. Otherwise, or with `--embedded`: three daemons on loopback. With
 * `--json` the last line of standard output is the report and the story goes to standard error.
 * `--patient` gives the daemons long timeouts, for a machine that is very busy.
 */

import { parseArgs } from 'node:util';
import { terminalOf } from '../../../src/operator/cli/terminal.ts';
import { ensurePackages } from '../lab/kernel/packages.ts';
import { PackagesMissing } from '../sandbox/packages.ts';
import { enterSandbox, whyNoSandbox } from '../sandbox/sandbox.ts';
import { PATIENT_TIMEOUTS } from './embedded-config.ts';
import { embeddedStage } from './embedded-stage.ts';
import { kernelStage } from './kernel-stage.ts';
import { play } from './story.ts';

const { values } = parseArgs({
  options: {
    embedded: { type: 'boolean', default: false },
    patient: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
});
const stream = values.json ? process.stderr : process.stdout;
const CLOCK_WIDTH = 8;
const began = performance.now();
const say = (line: string): void => {
  const at = `${((performance.now() - began) / 1000).toFixed(1)} s `.padStart(CLOCK_WIDTH);
  stream.write(line === '' ? '\n' : `${at} ${line}\n`);
};

function whyEmbedded(): string | null {
  if (values.embedded) return 'as asked';
  const lack = whyNoSandbox();
  if (lack !== null) return `real kernels need root on Debian 12, but ${lack}`;
  enterSandbox();
  try {
    ensurePackages(say);
    return null;
  } catch (error) {
    if (!(error instanceof PackagesMissing)) throw error;
    return `real kernels need ${error.packages}, which apt could not install`;
  }
}

const why = whyEmbedded();
try {
  say('Clients write to a cluster of three nodes while two nodes fail, one after the other.');
  if (why !== null) say(`playing the embedded story: ${why}`);
  const timeouts = values.patient ? { timeouts: PATIENT_TIMEOUTS } : {};
  const stage = await (why === null
    ? kernelStage(say, values.patient)
    : embeddedStage(say, timeouts));
  try {
    const whole = terminalOf(stream, process.env);
    const terminal = { ...whole, width: whole.width - CLOCK_WIDTH - 1 };
    const report = await play(stage, { say, terminal });
    if (values.json) process.stdout.write(`${JSON.stringify(report)}\n`);
    process.exitCode = report.ok ? 0 : 1;
  } finally {
    await stage.down();
  }
} catch (error) {
  say(`the demonstration failed: ${error instanceof Error ? error.message : String(error)}`);
  if (values.json) {
    const mode = why === null ? 'kernel' : 'embedded';
    process.stdout.write(
      `${JSON.stringify({ ok: false, mode, failovers: [], error: String(error) })}\n`,
    );
  }
  process.exitCode = 1;
}
process.exit();
