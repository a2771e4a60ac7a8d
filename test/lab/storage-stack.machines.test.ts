import { afterEach, expect, it } from 'vitest';
import { KernelLab } from './kernel/index.ts';
import { Report } from './scenario.ts';
import { storageStack } from './scenarios/storage-stack.ts';

const LIMIT = { timeout: 1_200_000 };
const lab = new KernelLab();
afterEach(() => lab.down());

async function run(sabotage?: string) {
  const options = { nodes: 3, luns: 2, ...storageStack.lab };
  await lab.up(options);
  const report = new Report((line) => void process.stderr.write(`${line}\n`));
  return await storageStack.run({ lab, options, report, sabotage, runs: 1 });
}

it(storageStack.about, LIMIT, async () => {
  expect(await run()).toMatchObject({ ok: true, summary: { rounds: 5, lost: 0, lateWrites: 0 } });
});

it('without the fence, a thawed node writes through its old volumes', LIMIT, async () => {
  expect((await run('fence')).summary?.['lateWrites']).toBeGreaterThan(0);
});
