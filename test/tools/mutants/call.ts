/** Lets a test run one function against mutated sources, in a process of its own. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/** For `node --import`. */
export const HOOK = new URL('hook.ts', import.meta.url).href;

const LIMIT_MS = 600_000;
const CALL = `
  const [url, name, args] = JSON.parse(process.argv[1]);
  const result = await (await import(url))[name](...args);
  process.stdout.write(JSON.stringify(result), () => process.exit(0));`;

/**
 * `file` exports the function and is relative to the repository's root. Arguments and result travel
 * as JSON. Rejects if the mutant does not fit or the function throws.
 */
export async function callWithMutant<Args extends unknown[], Result>(
  mutant: string,
  file: string,
  exported: (...args: Args) => Promise<Result>,
  ...args: Args
): Promise<Result> {
  const call = JSON.stringify([new URL(`../../../${file}`, import.meta.url), exported.name, args]);
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ['--import', HOOK, '--input-type=module', '--eval', CALL, call],
    { env: { ...process.env, HOLDFAST_MUTANT: mutant }, timeout: LIMIT_MS },
  );
  return JSON.parse(stdout) as Result;
}
