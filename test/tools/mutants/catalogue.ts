/** All hand-written mutants, and the sources as each one leaves them. */
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { CONTROLS } from './controls.ts';
import { LAB_ONLY } from './lab-only.ts';
import { LEADER } from './leader.ts';
import { type Mutant, mutated } from './mutant.ts';
import { NEEDLESS_HARM } from './needless-harm.ts';
import { RAFT } from './raft/index.ts';
import { REPLICA } from './replica.ts';
import { SHARED_ANSWERS } from './shared-answers.ts';
import { SYSTEM } from './system/index.ts';
import { editsOf } from './system/system-mutant.ts';

/** Each one names the test that catches it. The simulation hunts the mutants of `SYSTEM`. */
export const HUNTED_BY_TESTS: readonly Mutant[] = [
  ...RAFT,
  ...NEEDLESS_HARM,
  ...LEADER,
  ...REPLICA,
  ...SHARED_ANSWERS,
];

const ALL = [...HUNTED_BY_TESTS, ...CONTROLS, ...LAB_ONLY, ...SYSTEM.flatMap(editsOf)];

/** The mutants that remove a whole mechanism, without the "no-" of their names. */
export const SABOTAGES: readonly string[] = [
  ...new Set(ALL.flatMap(({ name }) => /^no-(.+)/.exec(name)?.[1] ?? [])),
];

/** The changed text of each file that a mutant edits, by absolute path. Throws if it does not fit. */
export function mutatedFiles(name: string): ReadonlyMap<string, string> {
  const files = new Map<string, string>();
  for (const edit of ALL.filter((mutant) => mutant.name === name)) {
    const path = fileURLToPath(new URL(`../../../${edit.file}`, import.meta.url));
    const mutation = mutated(files.get(path) ?? readFileSync(path, 'utf8'), edit);
    if (mutation.kind === 'misfit') throw new Error(mutation.why);
    files.set(path, mutation.text);
  }
  if (files.size === 0) throw new Error(`no mutant is called ${name}`);
  return files;
}
