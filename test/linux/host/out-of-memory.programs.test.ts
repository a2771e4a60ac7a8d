/** High scores need no privilege. `lab/out-of-memory.release.test.ts` has the real ones. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

const SYSTEM = new URL('../../../src/linux/', import.meta.url).href;

/** Runs the script in a process whose score has fallen from 1000 to 999. */
function protectedProcess(script: string): string {
  const program = `
    import { avoidOutOfMemoryKill } from '${SYSTEM}host/out-of-memory.ts';
    import { run } from '${SYSTEM}process/run.ts';
    const ask = async (...argv) => console.log((await run(argv, { timeoutMs: 20_000 })).stdout.trim());
    avoidOutOfMemoryKill(999);
    ${script}`;
  const node = [process.execPath, '--input-type=module', '-e', program];
  return execFileSync('choom', ['-n', '1000', '--', ...node], { encoding: 'utf8' });
}

test('the process gets its score, and a child and its children get the old one', () => {
  const scores = protectedProcess(`
    await ask('cat', '/proc/' + process.pid + '/oom_score_adj');
    await ask('cat', '/proc/self/oom_score_adj');
    await ask('sh', '-c', 'cat /proc/self/oom_score_adj & wait');`);
  expect(scores).toBe('999\n1000\n1000\n');
});

test('a program gets its words unchanged, and a missing one is still named', () => {
  const output = protectedProcess(`
    await ask('printf', '%s,', '-n', '--', '');
    await ask('no-such-program').catch(({ code, context }) => console.log(code, context.command));`);
  expect(output).toBe('-n,--,,\nCOMMAND_NOT_FOUND no-such-program\n');
});
