/** Runs etcd's cases, and answers with what each expected beside what our code said. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { settled, towards } from '../../../src/raft/change.ts';
import { quorumValue, tally } from '../../../src/raft/quorum.ts';
import { type Case, parseCases } from './datadriven.ts';
import { type ChangeCode, EtcdConfiguration } from './etcd-configuration.ts';
import { answerQuorumCase, expectedAnswer, type QuorumCode } from './quorum-cases.ts';

export type Outcome = {
  readonly suite: 'quorum' | 'confchange';
  readonly testCase: Case;
  readonly expected: readonly string[];
  readonly actual: readonly string[];
  /** What the adapter decided in our code's stead, or null. */
  readonly own: string | null;
};

export type Code = QuorumCode & ChangeCode;
export const OURS: Code = { quorumValue, settled, tally, towards };

/** All cases of a suite, by file; none if its folder is missing. The cases of one file are one history. */
export function readSuite(
  directory: string,
  suite: Outcome['suite'],
): readonly (readonly Case[])[] {
  const folder = join(directory, 'etcd-raft', suite);
  const names = existsSync(folder) ? readdirSync(folder) : [];
  const files = names.filter((name) => name.endsWith('.txt')).sort();
  return files.map((name) =>
    parseCases(`${suite}/${name}`, readFileSync(join(folder, name), 'utf8')),
  );
}

export function runQuorum(files: readonly (readonly Case[])[], code: Code): readonly Outcome[] {
  return files.flat().map((testCase) => {
    const [expected, actual] = [[expectedAnswer(testCase)], answerQuorumCase(testCase, code)];
    return { suite: 'quorum', testCase, expected, actual, own: null };
  });
}

export function runConfchange(files: readonly (readonly Case[])[], code: Code): readonly Outcome[] {
  return files.flatMap((cases) => {
    const state = new EtcdConfiguration(code);
    return cases.map((testCase): Outcome => {
      const { lines, own } = state.answer(testCase);
      return { suite: 'confchange', testCase, expected: testCase.expected, actual: lines, own };
    });
  });
}

export function differs({ expected, actual }: Outcome): boolean {
  return expected.join('\n') !== actual.join('\n');
}
