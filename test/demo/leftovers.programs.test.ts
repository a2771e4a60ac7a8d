/** What a killed `holdfast demo` leaves behind. An idle process stands in for the daemons. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { removeAbandoned, removeCluster } from '../../src/demo/cluster/leftovers.ts';
import { cutPower, MARK, marked, signalAll } from '../../src/demo/cluster/processes.ts';
import { HOLDFAST } from '../../src/demo/programs.ts';
import { until } from '../tools/until.ts';

/** The idle process has its own session and its parent has ended, so only its mark gives it away. */
const OWNER = `
  import { execSync } from 'node:child_process';
  import { ownDirectory } from '${new URL('../../src/demo/cluster/leftovers.ts', import.meta.url)}';
  const directory = await ownDirectory('leftovers-' + process.pid);
  execSync('setsid -f sleep 600', { stdio: 'ignore', env: { ...process.env, ${MARK}: directory } });
  console.log(directory);
  process.stdin.resume();`;

let parent: string;
beforeEach(() => {
  parent = mkdtempSync(join(tmpdir(), 'leftovers-'));
});
afterEach(() => rmSync(parent, { recursive: true, force: true }));

async function startOwner() {
  const owner = spawn(process.execPath, ['--input-type=module', '--eval', OWNER], {
    detached: true,
    stdio: ['pipe', 'pipe', 'inherit'],
    env: { ...process.env, TMPDIR: parent },
  });
  const ended = once(owner, 'exit');
  const directory = String(await once(createInterface({ input: owner.stdout }), 'line'));
  onTestFinished(async () => {
    owner.kill('SIGKILL');
    await removeCluster(directory);
  });
  await until(() => marked(directory).length === 1, { what: 'the idle process runs' });
  return { pid: Number(owner.pid), directory, ended };
}

it("a SIGKILL for the owner's whole process group leaves no process and no file", async () => {
  const { pid, directory } = await startOwner();
  signalAll([-pid], 'SIGKILL');
  await until(() => !existsSync(directory), { what: 'the directory is removed' });
  expect(marked(directory)).toEqual([]);
});

it('if the sweeper was killed too, the next start removes that cluster and nothing else', async () => {
  const [dead, living] = [await startOwner(), await startOwner()];
  const foreign = join(parent, 'holdfast-foreign');
  mkdirSync(foreign);
  cutPower(dead.pid);
  await dead.ended;
  expect(marked(dead.directory)).toHaveLength(1);

  await removeAbandoned(parent);
  expect([dead.directory, living.directory, foreign].map(existsSync)).toEqual([false, true, true]);
  expect(marked(dead.directory)).toEqual([]);
  expect(marked(living.directory)).toHaveLength(1);
});

it.each([
  ['has a space', 'a b', true],
  ['is too long for a socket', 'x'.repeat(80), true],
  ['is missing', 'missing', false],
])('the demo names a TMPDIR that %s', (_situation, name, exists) => {
  const TMPDIR = join(parent, name);
  if (exists) mkdirSync(TMPDIR);
  const options = { env: { ...process.env, TMPDIR }, encoding: 'utf8' } as const;
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [HOLDFAST, 'demo', '--json'],
    options,
  );
  expect(status).toBe(1);
  expect(stderr).toContain(TMPDIR);
  expect(stderr).toContain('set TMPDIR to another directory');
  expect(JSON.parse(stdout)).toMatchObject({ ok: false });
});
