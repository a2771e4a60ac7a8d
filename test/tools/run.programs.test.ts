/** `npm test` as a user meets it when it cannot do what was asked. */
import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { ROOT } from './tiers.ts';

function npmTest(argv: readonly string[], wrapper: readonly string[] = []) {
  const [file = '', ...rest] = [...wrapper, process.execPath, 'test/tools/run.ts', ...argv];
  return spawnSync(file, rest, { cwd: ROOT, encoding: 'utf8' });
}

it.each([
  [['unit'], 'There is no tier "unit".'],
  [['--long'], "Unknown option '--long'"],
  [['fast', 'no-such-file'], 'No file of the tier "fast" was chosen.'],
])('%j is misuse', (words, expected) => {
  const { status, stderr } = npmTest(words);
  expect(stderr).toContain(expected);
  expect(stderr).toContain('usage: npm test');
  expect(status).toBe(2);
});

it('a tier that cannot run fails, and says what it lacks', () => {
  // Outside the sandbox, as a user who is not root but can read the repository.
  const asUser = 'mount -t tmpfs tmpfs /run && exec unshare --map-user=1000 "$@"';
  const { status, stderr } = npmTest(
    ['machines'],
    ['unshare', '--mount', 'sh', '-c', asUser, 'sh'],
  );
  expect(stderr).toBe(
    'The tier "machines" cannot run: it needs root on Debian 12, but you are not root.\n',
  );
  expect(status).toBe(1);
});
