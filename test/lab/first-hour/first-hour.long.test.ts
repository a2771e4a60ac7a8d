/** The package on machines that have never seen it. The long form only: each story takes about ten minutes. */
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';

const LONG = { timeout: 1_800_000 };

async function resultOf(scenario: string, signal: AbortSignal): Promise<unknown> {
  const words = ['test/lab/main.ts', scenario, '--json'];
  const { stdout } = spawn(process.execPath, words, {
    signal,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  return JSON.parse(await text(stdout));
}

it('the manual leads to a database, and a purge leaves nothing', LONG, async ({ signal }) => {
  expect(await resultOf('first-hour', signal)).toMatchObject({
    ok: true,
    typedFromReadme: true,
    leftBehind: [],
  });
});

it('Ansible sets up a cluster that can be repaired and restored', LONG, async ({ signal }) => {
  expect(await resultOf('second-day', signal)).toMatchObject({ ok: true });
});

it('a reboot waits for a database that needs 90 s to stop', LONG, async ({ signal }) => {
  expect(await resultOf('slow-reboot', signal)).toMatchObject({ ok: true, clean: true });
});
