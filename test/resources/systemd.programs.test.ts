import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, it } from 'vitest';
import { requireKernel } from '../linux/support/kernel.ts';
import { SYSTEMD } from '../tools/sandbox/needs.ts';
import { provide } from '../tools/sandbox/packages.ts';
import { reportsOf } from './support/namespaced.ts';

const RUNNER = fileURLToPath(new URL('../tools/contract/systemd-runner.ts', import.meta.url));
const PRIVATE_PROCESSES = ['--pid', '--fork', '--kill-child', '--mount-proc'];

provide(SYSTEMD);
await requireKernel('namespaces', 'control groups v2');
const directory = mkdtempSync(join(tmpdir(), 'holdfast-systemd-'));
const reports = await reportsOf(RUNNER, [directory], 240_000, PRIVATE_PROCESSES);
afterAll(() => rmSync(directory, { recursive: true, force: true }));

describe('units of systemd', () => {
  it('were all asked', () => {
    expect(reports.length).toBeGreaterThan(22);
  });

  it.each(reports)('$name', ({ error }) => {
    expect(error).toBeNull();
  });
});
