/** The files in `regressions/`. Each holds a script that provokes a rare situation, with one strike on each line. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Script, Strike } from './script.ts';

const FOLDER = join(import.meta.dirname, 'regressions');

type Row = readonly [
  atMs: number,
  fault: string,
  forMs: number,
  aim: Strike['aim'],
  host: number,
  other: number,
  group: number,
  amount: number,
];

export function regressionFiles(): readonly string[] {
  return readdirSync(FOLDER).filter((name) => name.endsWith('.json'));
}

/** `file` is a name in the folder, or an absolute path. */
export function readRegression(file: string): Script {
  const { script } = JSON.parse(readFileSync(resolve(FOLDER, file), 'utf8'));
  return { ...script, strikes: script.strikes.map(strikeOf) };
}

/** Returns the path of the file. `biome format --write` then puts each strike on one line. */
export function keepRegression(rule: string, script: Script): string {
  const file = join(FOLDER, `${rule.replace(/\W+/g, '-')}-${script.setting.seed}.json`);
  const strikes = script.strikes.map(rowOf);
  writeFileSync(file, `${JSON.stringify({ rule, script: { ...script, strikes } })}\n`);
  return file;
}

function rowOf({ atMs, fault, forMs, aim, host, other, group, amount }: Strike): Row {
  return [atMs, fault, forMs, aim, host, other, group, amount];
}

function strikeOf([atMs, fault, forMs, aim, host, other, group, amount]: Row): Strike {
  return { atMs, fault, forMs, aim, host, other, group, amount };
}
