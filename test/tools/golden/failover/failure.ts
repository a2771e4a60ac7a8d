/** For `callWithMutant`, which needs an exported function. */
import { readFile } from 'node:fs/promises';
import { tell } from '../story.ts';
import { FailoverStage } from './stage.ts';

/** The first expectation of a scenario that does not hold, or null. */
export async function failureOfScenario(name: string): Promise<string | null> {
  const text = await readFile(new URL(name, import.meta.url), 'utf8');
  return tell(name, text, new FailoverStage()).failure;
}
