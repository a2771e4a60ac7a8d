/** The demo as a user without root sees it: failovers of three real daemons, with no program but Node. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { failureLines } from '../../../src/demo/failure.ts';
import { until } from '../until.ts';
import { expectGoodReport } from './check-demo.ts';
import { readShop } from './shop-file.ts';

const MAIN = fileURLToPath(new URL('main.ts', import.meta.url));
/** The scenario is the same if root runs the tests. */
const NOT_ROOT = ['--import', 'data:text/javascript,process.getuid=()=>1000'];
const LIMIT = { timeout: 600_000 };

it('without root, the demo says so and runs embedded', LIMIT, async ({ signal }) => {
  const argv = [...NOT_ROOT, MAIN, '--patient', '--json'];
  const options = { env: { ...process.env, PATH: '/nowhere' }, signal };
  const { failure, stdout, stderr } = await new Promise<Record<string, unknown>>((resolve) => {
    execFile(process.execPath, argv, options, (failure, stdout, stderr) =>
      resolve({ failure, stdout, stderr }),
    );
  });
  // Its message has the progress, and the report has the logs.
  expect(failure, String(stdout)).toBeNull();
  expect(stderr).toMatch(/embedded demo: .* need root on Debian 12 or 13, but .+\n/);
  expect(stderr).not.toMatch(/power/i);
  expectGoodReport(String(stdout));
});

it('after a timeout, the demo says what it waited for and what to do, and prints no log', async () => {
  const bound = { what: 'the group is served', limitMs: 0 };
  const logs = () => '--- node1\n{"level":40}';
  const error = await until(() => false, bound, logs).catch((thrown: unknown) => thrown);
  const text = failureLines(error, { patient: false }).join('\n');
  expect(text).toContain('It was waiting for this: the group is served.');
  expect(text).toContain('--patient');
  expect(text).not.toContain('{');
  expect(failureLines(error, { patient: true }).join()).not.toContain('--patient');
  expect(failureLines(new Error('no disk'), { patient: false })).toEqual([
    'the demo failed: no disk',
  ]);
});

it("the demo changes only the disk of the README's shop.yaml", () => {
  const { group, address, mountPoint } = readShop({ identity: 'naa.1' });
  expect({ address, mountPoint }).toEqual({ address: '10.99.3.100', mountPoint: '/srv/shop' });
  expect(group.resources).toMatchObject([
    { type: 'disk', identity: 'naa.1' },
    { type: 'filesystem' },
    { type: 'floating-ip' },
    { type: 'postgresql' },
  ]);
});
