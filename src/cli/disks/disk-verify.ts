/**
 * `holdfast disk verify` runs the tests of `fencing/verify` on a disk, and prints the findings.
 *
 * Half of the tests need a second initiator. That is another path of this machine, or another node on which ssh
 * starts `holdfast disk attend`.
 */

import { randomInt } from 'node:crypto';
import { hostname } from 'node:os';
import { attend, MAX_LINE_BYTES } from '../../fencing/verify/attend.ts';
import { RemoteInitiator } from '../../fencing/verify/initiators/remote.ts';
import { verificationKeys } from '../../fencing/verify/keys.ts';
import { inNvmeTerms } from '../../fencing/verify/nvme-plan.ts';
import { verdictOf } from '../../fencing/verify/plan.ts';
import { afterPowerLoss, beforePowerLoss } from '../../fencing/verify/power-loss.ts';
import { converse } from '../../fencing/verify/release.ts';
import { openSubject } from '../../fencing/verify/subject.ts';
import type { Finding, Initiator, Outcome } from '../../fencing/verify/types.ts';
import { type Report, verify } from '../../fencing/verify/verification.ts';
import { HoldfastError } from '../../lib/error.ts';
import { monotonicClock } from '../../linux/clock.ts';
import { initiatorNames } from '../../linux/disk/initiator-names.ts';
import { lines } from '../../linux/lines.ts';
import { type CommandContext, problemOf, usage } from '../command.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { renderTable } from '../render/table.ts';
import { paint, type Style, type Terminal } from '../render/terminal.ts';
import { verifyWitness } from '../setup/witness.ts';
import { withDisk } from './disk-upkeep.ts';

export type VerifyOptions = {
  readonly with?: string;
  readonly withCommand?: string;
  readonly second?: string;
  readonly witness?: boolean;
  readonly scratch?: boolean;
  readonly powerLoss?: 'begin' | 'end';
};

const MAX_RUN = 2 ** 24;
/** The identity comes from the disk and passes through a shell on the other node, so it must be harmless. */
const PLAIN_IDENTITY = /^[A-Za-z0-9 .,:_+\\-]+$/;

/** @throws {HoldfastError} DISK_*, FOREIGN_RESERVATION, VERIFICATION_*: nothing is concluded. */
export async function verifyDisk(
  context: CommandContext,
  device: string,
  options: VerifyOptions,
): Promise<ExitCode> {
  if (options.witness) return await verifyWitness(context, device);
  const disk = { device, initiator: 'verify-first' };
  return await withDisk(disk, async ({ initiator: first }, signal) => {
    const { powerLoss, scratch = false } = options;
    if (powerLoss !== undefined) {
      return printReport(context, await tryPowerLoss(powerLoss, first, signal), [first]);
    }
    const other = await openSecond(options, first, signal);
    try {
      const second = other?.initiator ?? null;
      const run = randomInt(MAX_RUN);
      context.progress('runs the checks');
      const report = await verify({ first, second, scratch, run, signal });
      return printReport(context, report, [first, second]);
    } finally {
      await other?.release();
    }
  });
}

async function tryPowerLoss(
  half: 'begin' | 'end',
  initiator: Initiator,
  signal: AbortSignal,
): Promise<Report> {
  const { first } = verificationKeys(randomInt(MAX_RUN));
  const talk = half === 'begin' ? beforePowerLoss(first) : afterPowerLoss(first);
  const identity = await identityOf(initiator, signal);
  const found = await converse(talk, initiator, signal);
  const findings = initiator.isNvme ? found.map(inNvmeTerms) : found;
  return { identity, findings, verdict: verdictOf(findings) };
}

function printReport(
  context: CommandContext,
  report: Report,
  initiators: readonly (Initiator | null)[],
): ExitCode {
  if (context.json) context.printJson({ ok: report.verdict === 'suitable', ...report });
  else context.print(renderReport(context.terminal, report, initiators));
  return VERDICTS[report.verdict].exit;
}

/** Answers lines of JSON until its input ends; a refusal is a line too. */
export async function attendDisk(
  context: CommandContext,
  device: string,
  { initiator: port }: { readonly initiator: string },
): Promise<ExitCode> {
  try {
    await withDisk({ device, initiator: port }, async ({ initiator }, signal) => {
      const identity = await identityOf(initiator, signal);
      const input = lines(process.stdin, MAX_LINE_BYTES);
      const write = (text: string) => process.stdout.write(text);
      const machine = { node: hostname(), names: initiatorNames() };
      await attend({ initiator, identity, ...machine, lines: input, write, signal });
    });
    return EXIT.ok;
  } catch (error) {
    context.printJson(problemOf(namingThisNode(error)));
    return EXIT.refused;
  }
}

/** The operator reads this error on another machine. */
function namingThisNode(error: unknown): unknown {
  if (!(error instanceof HoldfastError)) return error;
  const node = hostname();
  const facts = Object.entries(error.context).map(([key, value]) => [
    key,
    typeof value === 'string' ? value.replaceAll('this machine', node) : value,
  ]);
  return new HoldfastError(error.code, { node, ...Object.fromEntries(facts) });
}

async function openSecond(options: VerifyOptions, first: Initiator, signal: AbortSignal) {
  const ways = [options.with, options.withCommand, options.second].filter(
    (way) => way !== undefined,
  );
  if (ways.length > 1) {
    throw usage('give one of --with, --with-command and --second');
  }
  const { second: device } = options;
  if (device !== undefined && first.isNvme) {
    throw usage('NVMe takes all paths of a machine for one host: use --with NODE');
  }
  if (device !== undefined) return await openSubject({ device, initiator: 'verify-second' });
  if (ways.length === 0) return null;
  const argv = farCommand(options, await identityOf(first, signal));
  const onStderr = (line: string) => process.stderr.write(`${line}\n`);
  // A command of the operator's own may lead to this same machine. Only SCSI tells two paths of it apart.
  const ownNames = options.with === undefined && !first.isNvme ? [] : initiatorNames();
  const initiator = await RemoteInitiator.start({
    argv,
    clock: monotonicClock,
    onStderr,
    ownNames,
  });
  return { initiator, release: () => initiator.close() };
}

/** The far side finds the disk by its identity: names differ from node to node. */
function farCommand(options: VerifyOptions, identity: string): readonly string[] {
  if (options.withCommand !== undefined) return ['sh', '-c', options.withCommand];
  const node = options.with ?? '';
  if (node === '' || node.startsWith('-')) {
    throw usage(`--with wants the name of a node, not ${node}`);
  }
  if (!PLAIN_IDENTITY.test(identity)) {
    throw usage(`the identity ${JSON.stringify(identity)} needs --with-command and a path`);
  }
  return ['ssh', '-o', 'BatchMode=yes', node, 'holdfast', 'disk', 'attend', `'${identity}'`];
}

async function identityOf(initiator: Initiator, signal: AbortSignal): Promise<string> {
  const answer = await initiator.ask({ kind: 'identity' }, signal);
  if (answer.kind === 'identity') return answer.identity;
  throw new HoldfastError('DISK_IDENTITY_UNKNOWN', { device: initiator.name });
}

const STYLES: Readonly<Record<Outcome, Style>> = {
  works: 'green',
  differs: 'dim',
  limited: 'yellow',
  unproven: 'yellow',
  unsuitable: 'red',
};

const VERDICTS = {
  suitable: { exit: EXIT.ok, style: 'green', text: 'this disk can carry a failover group' },
  limited: {
    exit: EXIT.limited,
    style: 'yellow',
    text: 'this disk can carry a failover group within the limits above',
  },
  unsuitable: {
    exit: EXIT.unsuitable,
    style: 'alarm',
    text: 'this disk must not carry a failover group',
  },
} as const;

/** Renders the table, then the meaning of each unusual result, then the verdict. */
function renderReport(
  terminal: Terminal,
  { identity, verdict, findings }: Report,
  initiators: readonly ({ readonly name: string } | null)[],
): readonly string[] {
  const names = initiators.flatMap((each) => (each === null ? [] : [each.name]));
  const rows = findings.map(({ check, outcome, seen }) => [
    { text: outcome, style: STYLES[outcome] },
    check,
    seen,
  ]);
  const { style, text } = VERDICTS[verdict];
  return [
    paint(terminal, 'bold', `${identity} through ${names.join(' and ')}`),
    ...renderTable(terminal, ['RESULT', 'CHECK', 'SEEN'], rows),
    ...renderMeanings(findings),
    '',
    paint(terminal, style, text),
  ];
}

function renderMeanings(findings: readonly Finding[]): readonly string[] {
  const told = findings.filter(({ outcome, means }) => outcome !== 'works' && means !== '');
  if (told.length === 0) return [];
  return ['', 'what it means:', ...told.map(({ check, means }) => `- ${check}: ${means}`)];
}
