/** The demo as a user without root sees it: failovers of three real daemons, with no program but Node. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import type { DemoReport } from './story.ts';

const MAIN = fileURLToPath(new URL('main.ts', import.meta.url));
/** The story is the same if root runs the tests. */
const NOT_ROOT = ['--import', 'data:text/javascript,process.getuid=()=>1000'];
const LIMIT = { timeout: 600_000 };

it('without root, the demo says so and plays the embedded story', LIMIT, async ({ signal }) => {
  const words = [...NOT_ROOT, MAIN, '--patient', '--json'];
  const options = { env: { ...process.env, PATH: '/nowhere' }, signal };
  const { failure, json, story } = await new Promise<Record<string, unknown>>((resolve) => {
    execFile(process.execPath, words, options, (failure, json, story) =>
      resolve({ failure, json, story }),
    );
  });
  // Its message has the whole story.
  expect(failure).toBeNull();
  expect(story).toMatch(/embedded story: real kernels need root on Debian 12, but .+\n/);
  const report = JSON.parse(String(json)) as DemoReport;
  expect(report).toMatchObject({ ok: true, mode: 'embedded' });
  expect(report.failovers).toMatchObject([
    { fault: 'power-loss', lost: 0 },
    { fault: 'freeze', lost: 0 },
  ]);
  for (const { acked, from, to } of report.failovers) {
    expect(acked).toBeGreaterThan(0);
    expect(to).not.toBe(from);
  }
});
