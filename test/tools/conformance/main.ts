/**
 * `npm run conformance -- DIRECTORY` runs the 185 cases of etcd's quorum and confchange packages on our code.
 * The exit status is 0 if all pass, 1 if a case or a control fails, and 2 without the data.
 */
import assert from 'node:assert/strict';
import { success } from '../../../src/lib/result.ts';
import type { Case } from './datadriven.ts';
import {
  type Code,
  differs,
  OURS,
  type Outcome,
  readSuite,
  runConfchange,
  runQuorum,
} from './etcd-raft.ts';
import { drawnValues } from './quorum-cases.ts';

type Files = readonly (readonly Case[])[];

const WRONGS: Readonly<Record<string, Partial<Code>>> = {
  'half of the voters is a majority': { quorumValue: halfIsEnough },
  'only the new voters count': { tally: (c, vote) => OURS.tally({ ...c, outgoing: [] }, vote) },
  'leaving forgets learners': { settled: (c) => ({ ...OURS.settled(c), learners: [] }) },
  'no change is joint': { towards: (_, target) => success({ ...target, outgoing: [] }) },
};

function halfIsEnough(...[{ voters }, reachedBy]: Parameters<Code['quorumValue']>): number {
  const values = voters.map(reachedBy).sort((a, b) => b - a);
  return values[Math.ceil(voters.length / 2) - 1] ?? Number.POSITIVE_INFINITY;
}

/** Every case ran once, and the adapter decided only the known differences. */
function checkCounts(outcomes: readonly Outcome[]): void {
  const of = (suite: string): number =>
    outcomes.filter((outcome) => outcome.suite === suite).length;
  assert.deepEqual([of('quorum'), of('confchange')], [127, 58]);
  assert.equal(new Set(outcomes.map(({ testCase }) => testCase.place)).size, 185);
  const bridged = outcomes.filter(({ own }) => own !== null);
  const reasons = [...Map.groupBy(bridged, ({ own }) => own)];
  assert.deepEqual(Object.fromEntries(reasons.map(([reason, { length }]) => [reason, length])), {
    'not one voter would stay': 3,
    'nothing would change': 9,
    'ours begins with a bootstrap': 9,
    'ours changes any number of voters, through a joint configuration': 3,
  });
}

/** The parsed values equal those in the drawing of each case. */
function checkDrawings(outcomes: readonly Outcome[]): void {
  const drawn = outcomes.filter(({ testCase }) => drawnValues(testCase).size > 0);
  assert.ok(drawn.length > 60, `only ${drawn.length} cases have a drawing`);
  for (const { testCase } of drawn) {
    const ids = [
      ...(testCase.arguments.get('cfg') ?? []),
      ...(testCase.arguments.get('cfgj') ?? []),
    ];
    const values = testCase.arguments.get('idx') ?? [];
    const read = [...new Set(ids.filter((id) => id !== 'zero'))].map((id, i) => {
      return [id, (values[i] ?? '_').replace('_', '0')] as const;
    });
    assert.deepEqual(
      new Map(read),
      drawnValues(testCase),
      `${testCase.place} differs from its drawing`,
    );
  }
}

/** Control: a case with a changed expectation fails, and no other case does. */
function checkEachCanFail(files: Files, run: typeof runQuorum): void {
  for (const victim of files.flat()) {
    const expected = [...victim.expected.slice(0, -1), changed(victim.expected.at(-1) ?? '')];
    const change = (testCase: Case): Case =>
      testCase === victim ? { ...testCase, expected } : testCase;
    const spoiled = files.map((cases) => cases.map(change));
    const failed = run(spoiled, OURS).filter(differs);
    assert.deepEqual(
      failed.map(({ testCase }) => testCase.place),
      [victim.place],
    );
  }
}

function changed(line: string): string {
  if (line.includes('VoteWon')) return line.replace('VoteWon', 'VotePending');
  if (line.includes('∞')) return line.replace('∞', '0');
  return `${line}1`;
}

function main([directory]: readonly string[]): number {
  const quorum = directory === undefined ? [] : readSuite(directory, 'quorum');
  const confchange = directory === undefined ? [] : readSuite(directory, 'confchange');
  if (quorum.length === 0 || confchange.length === 0) {
    console.error(
      'usage: npm run conformance -- DIRECTORY\n' +
        'DIRECTORY must hold etcd-raft/quorum/*.txt and etcd-raft/confchange/*.txt.\n' +
        'test/tools/conformance/README.md says where to get them.',
    );
    return 2;
  }
  const run = (code: Code) => [...runQuorum(quorum, code), ...runConfchange(confchange, code)];
  const outcomes = run(OURS);
  const failed = outcomes.filter(differs);
  for (const { testCase, expected, actual } of failed) {
    console.log(
      `${testCase.place}\n  etcd: ${expected.join(' / ')}\n  ours: ${actual.join(' / ')}`,
    );
  }
  console.log(`${outcomes.length - failed.length} of etcd's ${outcomes.length} cases pass`);
  if (failed.length > 0) return 1;

  checkCounts(outcomes);
  checkDrawings(outcomes);
  checkEachCanFail(quorum, runQuorum);
  checkEachCanFail(confchange, runConfchange);
  for (const [name, wrong] of Object.entries(WRONGS)) {
    assert.ok(run({ ...OURS, ...wrong }).some(differs), `no case notices that ${name}`);
  }
  console.log('the controls pass');
  return 0;
}

process.exitCode = main(process.argv.slice(2));
