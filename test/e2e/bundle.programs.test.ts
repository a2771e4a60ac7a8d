/**
 * The program as it is installed: a few files, away from the checkout and from every package, run a
 * cluster, survive the death of an owner, and say what they are and what is wrong.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { bundle } from '../../config/package/bundle.ts';
import { EXIT } from '../../src/cli/exit-codes.ts';
import { NODES } from '../../src/demo/cluster/embedded-config.ts';
import { PATIENCE_MS } from '../../src/demo/cluster/local-cluster.ts';
import { marked } from '../../src/demo/cluster/processes.ts';
import type { EmbeddedCluster } from '../tools/demo/embedded-cluster.ts';
import { suiteScratch } from '../tools/scratch.ts';
import { calmOf } from './support/calm.ts';
import { guardianOf } from './support/parts.ts';
import { holdfast, LIMIT_MS, problemIn, workspace } from './support/workspace.ts';

const VERSION = '9.9.9-bundled';
const ANSWERS = 10;

vi.setConfig({ testTimeout: LIMIT_MS, hookTimeout: LIMIT_MS });

const installed = suiteScratch('holdfast-bundle-');
const program = join(installed, 'holdfast.js');
let cluster: EmbeddedCluster;

beforeAll(async () => {
  await bundle({ version: VERSION, outDirectory: installed });
  cluster = await workspace();
});

afterAll(() => {
  cluster.down();
});

const isPart = (name: string): boolean => /^holdfast-\w+\.js$/.test(name);
const parts = () =>
  readdirSync(installed)
    .filter(isPart)
    .map((name) => join(installed, name));

/** The files of the bundle that this command loads. */
function loadedBy(...argv: readonly string[]): readonly string[] {
  const hook = `import { registerHooks } from 'node:module';
    registerHooks({ load: (url, context, next) => (console.error(url), next(url, context)) });`;
  const options = ['--import', `data:text/javascript,${encodeURIComponent(hook)}`];
  const socket = ['--socket', join(cluster.directory, 'nobody.sock')];
  const { stderr } = spawnSync(process.execPath, [...options, program, ...socket, ...argv]);
  return String(stderr).match(/(?<=^file:\/\/).*/gm) ?? [];
}

test.each(['members', 'status', 'why web', 'history', 'timeline', 'logs web', '--help'])(
  '`holdfast %s` loads two files, with less than half a megabyte',
  (typed) => {
    const sizes = loadedBy(...typed.split(' ')).map((path) => statSync(path).size);
    expect(sizes).toHaveLength(2);
    expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(500_000);
  },
);

test('`config check` does not load the daemon', () => {
  const loaded = loadedBy('config', 'check', join(installed, 'missing.yaml'));
  const texts = loaded.map((path) => readFileSync(path, 'utf8')).join();
  expect(texts).toContain('node_modules/zod/');
  expect(texts).not.toContain('node_modules/libp2p/');
});

test('its unmounter runs', () => {
  const input = JSON.stringify([{ namespace: null, steps: [] }]);
  const output = execFileSync(process.execPath, [join(installed, 'unmounter.js')], { input });
  expect(String(output)).toContain(' /proc ');
});

test('nothing of the checkout is in it', () => {
  const names = readdirSync(installed).filter((name) => !isPart(name));
  expect(names.toSorted()).toEqual([
    'demo-client.js',
    'demo-control.js',
    'demo-san.js',
    'demo-server.js',
    'demo-sweeper.js',
    'demo.js',
    'emulated-storage.js',
    'guardian.js',
    'holdfast.js',
    'native',
    'node_modules',
    'package.json',
    'unmounter.js',
    'web',
    'witness.js',
  ]);
  const modules = readdirSync(join(installed, 'node_modules')).toSorted();
  expect(modules).toEqual(['@koromix', 'koffi']);
  // The guardian stays while everything else fails: it carries none of it.
  expect(readFileSync(join(installed, 'guardian.js'), 'utf8')).not.toContain('libp2p');
  expect(parts().some((path) => readFileSync(path, 'utf8').includes('libp2p'))).toBe(true);
});

test('it says which release it is, and in words that no daemon answers', async () => {
  const version = await holdfast(cluster, ['--version'], { program });
  expect(version).toMatchObject({ status: EXIT.ok, stdout: `${VERSION}\n` });
  const socket = ['--socket', join(cluster.directory, 'nobody.sock')];
  const refused = await holdfast(cluster, [...socket, 'status', '--json'], { program });
  expect(refused.status).toBe(EXIT.unreachable);
  expect(problemIn(refused.stdout).code).toBe('DAEMON_UNREACHABLE');
});

test('three of them are a cluster that serves, and goes on without the owner', async () => {
  await cluster.start(program);
  const load = cluster.load();
  const { owner, epoch } = await calmOf(cluster);
  expect((await cluster.status(owner))?.version).toBe(VERSION);
  expect(guardianOf(cluster, owner)).not.toBeNull();
  await load.waitForAcknowledged(ANSWERS, PATIENCE_MS);
  // Its native half was found: without it no real address and no real disk could be served.
  for (const node of NODES) expect(cluster.logOf(node)).not.toContain('NATIVE_CALLS_UNAVAILABLE');
  // Nothing but the bundle runs for the nodes; the application and the emulated storage are the test's.
  const programs = marked(cluster.directory).flatMap(({ argv }) => argv.slice(1));
  expect(programs.filter((word) => /\/src\/(?!demo\/)/.test(word))).toEqual([]);

  // An upgrade removes the parts. The next owner still has the code that it has not used yet.
  for (const path of parts()) rmSync(path);
  cluster.powerOff(owner);
  const next = await cluster.served({ not: owner, after: epoch });
  expect(NODES).toContain(next.node);
  await load.waitForAcknowledged(ANSWERS, PATIENCE_MS);
});
