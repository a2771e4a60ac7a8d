/** The laboratory's clients do not depend on the account that runs the tests. */
import { writeFileSync } from 'node:fs';
import { expect, it, vi } from 'vitest';
import { scratch } from '../../scratch.ts';
import { run } from '../kernel/host.ts';
import type { Lab } from '../lab.ts';
import { commandSession } from './sessions.ts';

it("a client's shell reads no .bashrc", async () => {
  const home = scratch('holdfast-home-');
  writeFileSync(`${home}/.bashrc`, 'exit 1');
  vi.stubEnv('HOME', home).stubEnv('SHLVL', '0');
  await expect(run(['bash', '-c', 'true']), 'a plain bash reads it').rejects.toThrow();
  const lab = { client: { run: (argv: [string, ...string[]]) => run(argv) } } as unknown as Lab;
  await commandSession(lab, () => 'true', 20_000).write('receipt');
});
