/** The larger scopes, and each rule left out. Each runs in a process of its own, which may load patched sources. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { RULES } from './rules.ts';
import { SCOPES, type Scope } from './scopes.ts';

const MAIN = join(import.meta.dirname, 'main.ts');

async function explored(words: readonly string[], signal: AbortSignal): Promise<string> {
  const ended = promisify(execFile)(process.execPath, [MAIN, ...words], { signal });
  return (await ended.catch((error) => expect.fail(`${error}\n${error.stdout}`))).stdout;
}

for (const [name] of Object.entries<Scope>(SCOPES).filter(([, { isLong }]) => isLong)) {
  it(`no history of the scope ${name} does harm`, async ({ signal }) => {
    expect(await explored(['--scope', name], signal)).toMatch(/^ok .* no harm$/m);
  });
}

it('each rule that is left out is found', async ({ signal }) => {
  // The empty text is part of every rule's name.
  const said = await explored(['--rule', ''], signal);
  expect(said.match(/^ok +without/gm)).toHaveLength(RULES.length);
});
