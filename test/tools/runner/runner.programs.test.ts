/** `npm test` as a user meets it. Most tests run it in a small project of their own, whose tests fail on demand. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { scratch } from '../scratch.ts';
import { ROOT } from '../tiers.ts';
import { until } from '../until.ts';
import { RECORD_FOLDER } from './record.ts';
import type { Result } from './result.ts';

vi.setConfig({ testTimeout: 180_000 });

const MAIN = 'test/tools/runner/main.ts';

function npmTest(argv: readonly string[], { cwd = ROOT, wrapper = [] as readonly string[] } = {}) {
  const [file = '', ...rest] = [...wrapper, process.execPath, MAIN, ...argv];
  return spawnSync(file, rest, { cwd, encoding: 'utf8' });
}

it.each([
  [['unit'], 'There is no tier "unit".'],
  [['--long'], "Unknown option '--long'"],
  [['fast', 'no-such-file'], 'No file of the tier "fast" was chosen.'],
  [['--shard', '5/4'], 'There is no shard "5/4".'],
  [['--shard', 'volumes'], 'No file of the tier "fast" was chosen.'],
  [['--resume', '--failed'], 'Give only one of --resume and --failed.'],
])('%j is misuse', (words, expected) => {
  const { status, stderr } = npmTest(words);
  expect(stderr).toContain(expected);
  expect(stderr).toContain('usage: npm test');
  expect(status).toBe(2);
});

it('a tier that cannot run fails, and says what it lacks', () => {
  // Outside the sandbox, as a user who is not root but can read the repository.
  const asUser = 'mount -t tmpfs tmpfs /run && exec unshare --map-user=1000 "$@"';
  const wrapper = ['unshare', '--mount', 'sh', '-c', asUser, 'sh'];
  const { status, stderr } = npmTest(['core'], { wrapper });
  expect(stderr).toBe(
    'The tier "core" cannot run: it needs root on Debian 12, but you are not root.\n',
  );
  expect(status).toBe(1);
});

const HEAD = `import { existsSync, writeFileSync } from 'node:fs';
import { afterAll, expect, it } from 'vitest';
import { ordered } from '#order';\n`;
const PASSES = `it('passes', () => {});`;
const FAILS_UNTIL_MARKED = `it('needs the mark', () => expect(existsSync('mark')).toBe(true));`;
const HANGS = `it('hangs', () => existsSync('mark') || new Promise(() => writeFileSync('hangs', '')));`;
const LEAKS = `Promise.reject(new Error('late')); await new Promise(setImmediate);`;
/** vitest begins with the largest file. */
const GOES_FIRST = PASSES.repeat(20);

/** The real runner, beside these files of the tier `wide`. A file such as `mark` is not part of its code. */
function aProject(files: Readonly<Record<string, string>>) {
  const cwd = scratch('holdfast-runner-');
  const write = (path: string, content = ''): void => {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), content);
  };
  for (const path of ['src/lib', 'test/tools/runner', 'test/tools/sandbox', 'test/tools/tiers.ts'])
    cpSync(join(ROOT, path), join(cwd, path), {
      recursive: true,
      filter: (source) => !source.endsWith('.test.ts'),
    });
  mkdirSync(join(cwd, 'node_modules'));
  for (const name of ['.bin', 'vitest'])
    symlinkSync(join(ROOT, 'node_modules', name), join(cwd, 'node_modules', name));
  const imports = { '#order': './test/tools/runner/order.ts' };
  write('package.json', JSON.stringify({ type: 'module', imports }));
  const project = { test: { name: 'wide', maxWorkers: 1, testTimeout: 120_000 } };
  write('vitest.config.ts', `export default ${JSON.stringify({ test: { projects: [project] } })};`);
  for (const [name, body] of Object.entries(files)) write(`test/${name}.wide.test.ts`, HEAD + body);

  const recordPath = join(cwd, RECORD_FOLDER, 'wide.ndjson');
  const record = (): readonly Result[] =>
    readFileSync(recordPath, 'utf8')
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
  function run(...argv: readonly string[]) {
    const begunAt = new Date().toISOString();
    const { status, stdout, stderr } = npmTest(['wide', ...argv], { cwd });
    const results = existsSync(recordPath)
      ? record().filter((result) => result.begunAt >= begunAt)
      : [];
    const verdicts = Object.fromEntries(
      results.map(({ unit, verdict }) => [
        unit.replace(/^test\/(.*#)?|\.wide\.test\.ts$/g, ''),
        verdict,
      ]),
    );
    return { status, output: stdout + stderr, verdicts };
  }

  /** Interrupts a run when the test `HANGS` hangs, and the record has this many units. */
  async function interruptAfter(units: number) {
    const child = spawn(process.execPath, [MAIN, 'wide'], { cwd });
    onTestFinished(() => void child.kill());
    const output = text(child.stdout);
    const recorded = () => new Set(readFileSync(recordPath, 'utf8').match(/"unit":"[^"]+"/g)).size;
    await until(() => existsSync(join(cwd, 'hangs')) && recorded() === units, {
      what: 'the last file hangs',
      limitMs: 120_000,
    });
    child.kill('SIGINT');
    expect(await once(child, 'exit')).toEqual([1, null]);
    expect(await output).toContain('The run was interrupted.');
  }
  return { cwd, write, run, interruptAfter, record, recordPath };
}

it('leaves nothing in the home directory', () => {
  const home = scratch('holdfast-home-');
  const wrapper = ['env', '-u', 'XDG_CACHE_HOME', '-u', 'XDG_DATA_HOME', `HOME=${home}`];
  const { stdout } = npmTest(['fast', 'lint', 'linux/clock'], { wrapper });
  expect(stdout).toContain('Running 2 of');
  expect(readdirSync(home)).toEqual([]);
});

it('records each file and test with the commit, and goes on after every kind of failure', () => {
  const { cwd, run, record } = aProject({
    good: PASSES,
    wrong: FAILS_UNTIL_MARKED + PASSES,
    skips: `it.skip('later', () => {}); ${PASSES}`,
    empty: '',
    broken: `throw new Error('cannot load');`,
    hook: `afterAll(() => { throw new Error('in a hook'); }); ${PASSES}`,
    rejects: `it('passes', async () => { ${LEAKS} });`,
    crashes: `it('dies', () => process.kill(process.pid, 'SIGKILL'));`,
  });
  const git =
    'git init -q; git -c user.name=a -c user.email=a@b commit -qm a --allow-empty; git rev-parse HEAD';
  const commit = spawnSync('sh', ['-c', git], { cwd, encoding: 'utf8' }).stdout.trim();
  const { status, output, verdicts } = run();
  expect(verdicts, output).toEqual({
    good: 'passed',
    wrong: 'failed',
    skips: 'failed',
    empty: 'failed',
    broken: 'failed',
    hook: 'failed',
    rejects: 'failed',
    crashes: 'failed',
  });
  expect(status).toBe(1);
  expect(commit).toHaveLength(40);
  const durationMs = expect.any(Number);
  expect(record().findLast(({ unit }) => unit === 'test/wrong.wide.test.ts')).toMatchObject({
    commit,
    durationMs,
    tests: [
      { name: 'needs the mark', verdict: 'failed', durationMs },
      { name: 'passes', verdict: 'passed', durationMs },
    ],
  });
});

it('--failed repeats only the failure, and reports a pass on the same code as flaky', () => {
  const { run, write } = aProject({ good: PASSES, wrong: FAILS_UNTIL_MARKED });
  expect(run('--failed')).toMatchObject({ status: 2, verdicts: {} });
  expect(run().status).toBe(1);
  write('mark');
  const { output, ...second } = run('--failed');
  expect(second).toEqual({ status: 0, verdicts: { wrong: 'passed' } });
  expect(output).toMatch(/FLAKY +test\/wrong\.wide\.test\.ts .*\n +failed: needs the mark/);
});

it('a pass after a fix is not flaky, and --resume then runs what has passed on the old code', () => {
  const { run, write } = aProject({ good: PASSES, wrong: FAILS_UNTIL_MARKED });
  run();
  write('mark');
  write('src/fix.ts');
  const { output, ...second } = run('--failed');
  expect(second).toEqual({ status: 0, verdicts: { wrong: 'passed' } });
  expect(output).not.toContain('FLAKY');
  expect(output).toContain('1 have passed on this code and 1 on other code');
  expect(run('--resume').verdicts).toEqual({ good: 'passed' });
});

it('an interruption hides no failure', async () => {
  const { run, write, interruptAfter } = aProject({
    leaks: `it('leaks', async () => { ${LEAKS} }); ${GOES_FIRST}`,
    hangs: FAILS_UNTIL_MARKED + HANGS,
  });
  await interruptAfter(2);
  write('mark');
  const { output, ...resumed } = run('--resume');
  expect(resumed).toEqual({ status: 1, verdicts: { leaks: 'failed', hangs: 'passed' } });
  expect(output).toMatch(/FLAKY +test\/hangs/);
});

it('a crash and then a pass is flaky', () => {
  const { run, write } = aProject({
    crashes: `it('dies', () => existsSync('mark') || process.kill(process.pid, 'SIGKILL'));`,
  });
  run();
  write('mark');
  expect(run('--failed').output).toMatch(/FLAKY +test\/crashes/);
});

it('a pass does not count for --resume if the code was edited meanwhile', () => {
  const { run, write } = aProject({
    edits: `it('edits', () => writeFileSync('src/same.ts', ''));`,
  });
  write('src/same.ts');
  expect(run().status).toBe(0);
  expect(run('--resume').verdicts).toEqual({ edits: 'passed' });
});

it('--resume continues an interrupted run, also with damaged lines in the record', async () => {
  const { run, write, interruptAfter, recordPath } = aProject({ first: GOES_FIRST, hangs: HANGS });
  await interruptAfter(1);
  expect(run('--failed')).toMatchObject({
    status: 2,
    output: expect.stringContaining('Use --resume.'),
  });

  appendFileSync(recordPath, 'null\n{"unit":"test/hangs.wide');
  write('mark');
  const resumed = run('--resume');
  expect(resumed).toMatchObject({ status: 0, verdicts: { hangs: 'passed' } });
  expect(Object.keys(resumed.verdicts)).toEqual(['hangs']);
  expect(resumed.output).not.toContain('FLAKY');
});

it('two shards run each file once', () => {
  const { run } = aProject({ a: PASSES, b: PASSES, c: PASSES });
  expect(run('--shard', '1/2').verdicts).toEqual({ a: 'passed', c: 'passed' });
  const { verdicts, output } = run('--shard', '2/2');
  expect(verdicts).toEqual({ b: 'passed' });
  expect(output).toContain('3 have passed on this code');
});

/** A project with the cases a, b and c, which all have this body. */
function withCases(body: string, hooks = '') {
  const cases = `['a', 'b', 'c'].map((name) => ({ name, tier: 'wide' }))`;
  const project = aProject({
    'tools/lab/loop/drawn': `for (const { name, seed = Math.random() } of ordered(${cases}))
      it(name, { meta: { case: name, remarks: { seed } } }, async ({ task }) => { ${body} }); ${hooks}`,
  });
  project.write('test/tools/lab/loop/drawn.ts', `export const DRAWN = ${cases};`);
  return project;
}

it('an unhandled error fails the case that was running', () => {
  const { run } = withCases(`if (name === 'a') { ${LEAKS} }`);
  expect(run().verdicts).toEqual({ a: 'failed', b: 'passed', c: 'passed' });
});

it('a crash after the last case fails that case, also beside another failure', () => {
  const { run } = withCases(
    `expect(name).not.toBe('a');`,
    `afterAll(async () => {
    await new Promise((resolve) => setTimeout(resolve, 500)); // vitest reports results every 100 ms.
    process.kill(process.pid, 'SIGKILL');
  });`,
  );
  expect(run().verdicts).toEqual({ a: 'failed', b: 'passed', c: 'failed' });
});

it('a case that crashes keeps its seed', () => {
  const { run, write, record } = withCases(
    `if (!existsSync('mark')) process.kill(process.pid, 'SIGKILL');`,
  );
  expect(run().verdicts).toEqual({ a: 'failed', b: 'unfinished', c: 'unfinished' });
  write('mark');
  expect(run('--failed').output.match(/FLAKY +\S+/g)).toEqual([expect.stringMatching(/#a$/)]);
  const seeds = record().flatMap(({ unit, seed }) => (unit.endsWith('#a') ? [seed] : []));
  expect(seeds).toEqual([expect.any(Number), seeds[0]]);
});

it('a failed case is repeated alone and with its seed, and its failure outlasts a pass', () => {
  const { cwd, run, write, record } = withCases(`task.meta.remarks = { seed, inconclusive: 2 };
    expect(name === 'b' && existsSync('race')).toBe(false);`);
  write('race');
  const first = run();
  expect(first.verdicts).toEqual({ a: 'passed', b: 'failed', c: 'passed' });
  expect(first.output).toMatch(/STALL +\S+#a had 2 inconclusive tries/);

  rmSync(join(cwd, 'race'));
  const { output, ...second } = run('--failed');
  expect(second).toEqual({ status: 1, verdicts: { b: 'passed' } });
  expect(output).toMatch(/FLAKY +\S+#b .* For a case, that is a failure/);
  const [failure, repeat] = record().filter(({ unit }) => unit.endsWith('#b'));
  expect(repeat?.seed).toBe(failure?.seed ?? 'a seed');
});
