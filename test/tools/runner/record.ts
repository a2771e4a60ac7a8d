/**
 * The record: a file for each tier, with a line of JSON for each `Result`. A line is appended as soon as its unit has
 * ended, so a run that is killed loses only the units that were running.
 */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { ROOT, type TierName } from '../tiers.ts';
import { type Result, worthKeeping } from './result.ts';

export const RECORD_FOLDER = 'node_modules/.cache/holdfast-results';

const pathOf = (tier: TierName): string => join(ROOT, RECORD_FOLDER, `${tier}.ndjson`);
const lineOf = (result: Result): string => `${JSON.stringify(result)}\n`;

function parseLine(line: string): readonly Result[] {
  try {
    const result: Result = JSON.parse(line);
    return Array.isArray(result.tests) ? [result] : [];
  } catch {
    // A power loss or a full disk has damaged this line. Its unit counts as not run.
    return [];
  }
}

/** Oldest first. */
export function readRecord(tier: TierName): readonly Result[] {
  if (!existsSync(pathOf(tier))) return [];
  return readFileSync(pathOf(tier), 'utf8').split('\n').flatMap(parseLine);
}

/** Call this before a run appends. It creates the file, and drops old results and damaged lines. */
export function prepareRecord(tier: TierName): void {
  mkdirSync(join(ROOT, RECORD_FOLDER), { recursive: true });
  const draft = `${pathOf(tier)}.${process.pid}`;
  writeFileSync(draft, worthKeeping(readRecord(tier)).map(lineOf).join(''));
  renameSync(draft, pathOf(tier));
}

export function appendToRecord(tier: TierName, result: Result): void {
  appendFileSync(pathOf(tier), lineOf(result));
}
