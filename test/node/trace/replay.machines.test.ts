/** A power loss on real kernels leaves a trace, and `holdfast replay` plays it again. */
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { holdfast } from '../../cli/holdfast.ts';
import { HOOK } from '../../mutants/call.ts';

const LAB = fileURLToPath(new URL('../../lab/main.ts', import.meta.url));

it('a power loss replays without a difference, and a changed rule is found', async () => {
  const output = execFileSync(process.execPath, [LAB, 'power-loss', '--json'], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: 500_000,
  });
  const { trace } = JSON.parse(output.trim().split('\n').at(-1) ?? '');
  onTestFinished(() => rmSync(trace, { recursive: true }));

  const same = await holdfast(['replay', trace, '--list']);
  expect(same.stdout).toMatch('a new owner is proposed');
  expect(same.stdout).toMatch(/Replayed \d{4,} events\. All \d+ effects are the same/);
  expect(same.code).toBe(0);

  const mutant = {
    NODE_OPTIONS: `--import ${HOOK}`,
    HOLDFAST_MUTANT: 'guardian-told-a-later-deadline',
  };
  const changed = await holdfast(['replay', trace], mutant);
  expect(changed.stdout).toMatch(/recorded: arm group=ledger .*\n *replayed: arm group=ledger/);
  expect(changed.code).toBe(1);
});
