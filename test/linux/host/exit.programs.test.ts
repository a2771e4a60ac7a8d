import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';

const moduleAt = (path: string) => JSON.stringify(new URL(`../../../src/${path}`, import.meta.url));

test('the last resort ends a daemon whose log is a full pipe', { timeout: 120_000 }, async () => {
  const script = `
    const { createLogger } = await import(${moduleAt('linux/logger/logger.ts')});
    const { selfFence } = await import(${moduleAt('daemon/lease/io/self-fence.ts')});
    const logger = await createLogger({ level: 'info', file: null, identity: {} });
    for (let line = 0; line < 900; line += 1) logger.info('x'.repeat(1_000));
    await selfFence('a test', logger);`;
  const daemon = spawn(process.execPath, ['--input-type=module', '--eval', script], {
    env: { HOLDFAST_SELF_FENCE: 'exit' },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  onTestFinished(() => void daemon.kill('SIGKILL'));
  await once(daemon.stderr, 'readable');
  const first = String(daemon.stderr.read(100));
  expect(await once(daemon, 'exit')).toEqual([1, null]);
  expect(first).toMatch(/info +xxx/);
});
