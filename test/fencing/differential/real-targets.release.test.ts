/**
 * The emulated target against LIO and against tgt: random service actions from three nexuses, and
 * nothing differs but what README.md lists. And what libiscsi's own suite says of both.
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { extraSession } from '../../tools/lab/extra-session.ts';
import { KernelLab, repositoryRoot } from '../../tools/lab/kernel/index.ts';
import { startTgt, TGT_LUN, TGT_NAME, TGT_PORTAL } from '../../tools/lab/userland-target.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { conformance } from './conformance.ts';

const SEQUENCES = 60;
const COMMANDS = 40;
/** No sequence begins later. A machine that is so slow fails the test. */
const SECONDS = 500;
const LIMIT_MS = 580_000;
const RUNNER = `${repositoryRoot}/test/fencing/differential/runner.ts`;

/** No READ FULL STATUS; who gives a reservation up is told so itself. */
const TGT_FAILS = [
  'PrinServiceactionRange.Range',
  ...['EA', 'WE', 'EARO', 'WERO'].map((type) => `ProutReserve.Ownership${type}`),
];

type Report = {
  readonly sequences: number;
  readonly steps: number;
  readonly sent: number;
  readonly slowest: object;
  readonly known: Readonly<Record<string, number>>;
  readonly unknown: readonly object[];
};

const lab = new KernelLab();

beforeAll(async () => {
  provide({ tgtd: 'tgt', 'iscsi-test-cu': 'libiscsi-bin' });
  await lab.up({ nodes: 3, luns: 2, lunSizeMb: 64, memoryMb: 256 });
  // Their names are used by the extra sessions of the first machine.
  await Promise.all([2, 3].map((id) => lab.guest(id).powerOff()));
});
afterAll(() => lab.down());

async function compared(target: 'lio' | 'tgt', devices: readonly string[]): Promise<Report> {
  const argv = ['node', RUNNER, target, SECONDS, SEQUENCES, COMMANDS, ...devices];
  const output = await lab.guest(1).ok(argv.join(' '), LIMIT_MS);
  const report = JSON.parse(output) as Report;
  const { unknown, ...counts } = report;
  process.stderr.write(`${JSON.stringify(counts)}, ${unknown.length} not listed\n`);
  expect(report.sequences).toBe(SEQUENCES);
  return report;
}

const other = (id: number) => `iqn.2026-01.lab:node${id}`;

describe('LIO', () => {
  it(`${SEQUENCES} sequences of ${COMMANDS} service actions: only listed differences`, async () => {
    const first = (await lab.guest(1).ok('readlink -f /dev/lab/lun0')).trim();
    const devices = [first];
    for (const id of [2, 3]) {
      devices.push(await extraSession(lab.guest(1), { initiator: other(id), lun: 0 }));
    }
    const { steps, unknown } = await compared('lio', devices);
    expect(unknown).toEqual([]);
    expect(steps).toBeGreaterThan(COMMANDS);
  });

  it('passes the suites of libiscsi', async () => {
    const verdicts = await conformance(lab, 'iscsi://10.99.0.10:3260/iqn.2026-01.lab:san/1');
    expect(verdicts.filter(({ passed }) => !passed)).toEqual([]);
    expect(verdicts.length).toBeGreaterThan(15);
  });
});

describe('tgt', () => {
  beforeAll(() => startTgt(lab.storage));

  it(`${SEQUENCES} sequences of ${COMMANDS} service actions: only listed differences`, async () => {
    const devices: string[] = [];
    for (const id of [1, 2, 3]) {
      const session = { initiator: other(id), lun: TGT_LUN, portal: TGT_PORTAL };
      devices.push(await extraSession(lab.guest(1), session));
    }
    const { steps, unknown } = await compared('tgt', devices);
    expect(unknown).toEqual([]);
    expect(steps).toBeGreaterThan(COMMANDS);
  });

  it('fails the tests of libiscsi that are listed', async () => {
    const verdicts = await conformance(lab, `iscsi://${TGT_PORTAL}/${TGT_NAME}/${TGT_LUN}`);
    const failed = verdicts.filter(({ passed }) => !passed).map(({ test }) => test);
    expect(failed).toEqual(TGT_FAILS);
    expect(verdicts.length).toBeGreaterThan(15);
  });
});
