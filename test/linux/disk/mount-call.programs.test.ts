import { mkdtempSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { mountDirectly, unmountDirectly } from '../../../src/linux/disk/mount-call.ts';
import { mountAt } from '../../../src/linux/mounts.ts';
import { requireKernel } from '../support/kernel.ts';

await requireKernel('namespaces');

it('a mount whose caller has given up does not begin', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-mount-'));
  onTestFinished(() => unmountDirectly(directory).then(() => rmdirSync(directory)));
  const call = { device: 'none', directory, type: 'tmpfs', options: [] };
  expect([await mountDirectly(call, AbortSignal.abort()), mountAt(directory)]).toEqual([
    false,
    null,
  ]);
  expect(await mountDirectly(call, new AbortController().signal)).toBe(true);
});
