/**
 * docs/install/try-with-docker.md, command by command, as a newcomer types them: `docker/compose.yaml` for real,
 * and the page is held to what was answered. A question is asked until it is answered as the page says.
 * With HOLDFAST_README=update the page gets the answers of this run.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, expect, test, vi } from 'vitest';
import { root } from './engine/images.ts';
import { normalised, type Step, stepsIn, withSteps } from './support/transcript.ts';

const PAGE = join(root, 'docs/install/try-with-docker.md');
const UPDATE = process.env['HOLDFAST_README'] === 'update';
const PATIENCE_MS = 150_000;
const ASK_EVERY_MS = 2_000;
const COMMAND_LIMIT_MS = 400_000;
/** What asks and changes nothing may be asked again. */
const QUESTION = /holdfast (status|members|groups|why|timeline|history)|ask\.js/;

vi.setConfig({ testTimeout: 900_000, hookTimeout: 120_000 });

const plugin = spawnSync('docker', ['compose', 'version'], { stdio: 'ignore' }).status === 0;
const environment: Record<string, string | undefined> = {
  ...process.env,
  // The test uses its own name, so that it spares a cluster that a user has started by hand.
  COMPOSE_PROJECT_NAME: 'holdfast-first-steps',
  COMPOSE_FILE: join(root, 'docker/compose.yaml'),
};

type Ended = {
  readonly status: number | null;
  readonly output: readonly string[];
  readonly all: string;
};

/** As a shell would, but for the terminal that is missing here. */
function type(command: string): Ended {
  const exported = /^export (\w+)=(.*)$/.exec(command);
  const words = exported === null ? command : `printf %s ${exported[2]}`;
  const [compose, exec] = plugin ? ['docker compose', 'exec'] : ['docker-compose', 'exec'];
  const script = words
    .replaceAll('docker compose', compose)
    .replace(/\bexec (?!-T)/g, `${exec} -T `);
  const { status, stdout, stderr } = spawnSync('sh', ['-c', script], {
    cwd: root,
    env: environment,
    encoding: 'utf8',
    timeout: COMMAND_LIMIT_MS,
    maxBuffer: 64 * 1024 * 1024,
  });
  if (exported !== null) environment[exported[1] ?? ''] = stdout;
  return { status, output: stdout.trimEnd().split('\n'), all: `${stdout}${stderr}` };
}

/** Until the answer is the page's, or (to update it) until it stays the same. */
async function answered({ command, output }: Step): Promise<readonly string[]> {
  const repeats = QUESTION.test(command);
  const deadlineMs = performance.now() + PATIENCE_MS;
  let before = '';
  for (;;) {
    const ended = type(command);
    const now = normalised(ended.output);
    const settled = UPDATE ? !repeats || now === before : now === normalised(output);
    if (ended.status === 0 && settled) return ended.output;
    if (!repeats || performance.now() > deadlineMs) {
      expect(ended.status, ended.all).toBe(0);
      expect(now, ended.all).toBe(normalised(output));
    }
    before = now;
    await pause(ASK_EVERY_MS);
  }
}

afterAll(() => {
  type('docker compose down --volumes --timeout 1');
});

test('the first steps go as the manual tells them', async () => {
  const text = readFileSync(PAGE, 'utf8');
  const done: Step[] = [];
  for (const step of stepsIn(text)) {
    if (step.output.length > 0) done.push({ ...step, output: await answered(step) });
    else {
      const { status, all } = type(step.command);
      expect(status, `${step.command}\n${all}`).toBe(0);
      done.push(step);
    }
  }
  expect(done.length).toBeGreaterThan(5);
  if (UPDATE) writeFileSync(PAGE, withSteps(text, done));
});
