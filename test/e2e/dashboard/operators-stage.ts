/** Real daemons, a dashboard with two accounts, a browser, and a group whose program fails or hangs on demand. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { NODES, PATIENT_TIMEOUTS } from '../../../src/demo/cluster/embedded-config.ts';
import { PATIENCE_MS } from '../../../src/demo/cluster/local-cluster.ts';
import { MARK } from '../../../src/demo/cluster/processes.ts';
import { ask } from '../../operator/server/unix-client.ts';
import { HOLDFAST } from '../../tools/demo/embedded-cluster.ts';
import { freeEndpoints } from '../../tools/demo/loopback.ts';
import { endOf, on, workspace } from '../support/workspace.ts';
import { launch, signIn } from './browser.ts';

export const WEB = 'web';
/** The node of the dashboard. */
export const HERE = 'node3';
export const LAST_WORDS = 'FATAL: cannot read <b>web.conf</b>';
export const POLLING = { timeout: PATIENCE_MS };

/** A file with this name makes the program fail on that node, or hang in its stop. */
type Switch = `broken-${string}` | 'slow-stop';
type Written = Record<string, unknown> & { readonly resources: readonly Record<string, unknown>[] };

const PROGRAM = `
if [ "$MODE" = broken ] || [ -e "$PLACE/broken-$1" ]; then echo '${LAST_WORDS}' >&2; exit 1; fi
trap 'while [ -e "$PLACE/slow-stop" ]; do sleep 0.1; done; exit 0' TERM
while :; do sleep 0.5; done
`;

export type Stage = Awaited<ReturnType<typeof operatorsStage>>;

export async function operatorsStage() {
  await using started = new AsyncDisposableStack();
  const browser = started.use(await launch());
  const cluster = await workspace({ timeouts: PATIENT_TIMEOUTS, growing: true });
  started.defer(() => cluster.down());
  const { path, socketOf, dataOf } = cluster.config;
  const place = dirname(path);
  await cluster.start();
  const node = ['--config', path, '--node', HERE, '--data-directory', dataOf(HERE)];
  const argv = (...args: string[]) => [HOLDFAST, 'dashboard', ...args, ...node];
  const account = (name: string): string => {
    const output = execFileSync(process.execPath, argv('account', name, '--define', '*'));
    return /^password.*: (.*)$/m.exec(output.toString())?.[1] ?? '';
  };
  const passwords = { ada: account('ada'), bob: account('bob') };
  const settings = join(place, 'dashboard.yaml');
  const [address = ''] = freeEndpoints(1);
  writeFileSync(settings, readFileSync(settings, 'utf8').replace('0.0.0.0:7443', address));
  let served: ChildProcess;
  const serve = async (): Promise<void> => {
    const env = { ...cluster.environment, HOLDFAST_SOCKET: socketOf(HERE) };
    const child = spawn(process.execPath, argv('serve', '--json'), { env });
    served = child;
    await once(createInterface(child.stdout), 'line');
  };
  started.defer(() => void served?.kill('SIGKILL'));
  await serve();
  const script = join(place, 'web.sh');
  writeFileSync(script, PROGRAM);
  const post = (route: string, body: object) =>
    ask(socketOf('node1'), 'POST', route, { body: JSON.stringify(body) });

  const enter = async (page: Page, name: keyof typeof passwords = 'ada'): Promise<void> => {
    await signIn(page, name, passwords[name]);
    await textWith(page, 'main', /^Groups$/m);
  };

  const running = started.move();
  return {
    cluster,
    enter,
    post,
    /** Defines the group as at first, and waits until it is served. */
    async defineWeb(): Promise<void> {
      const commands = NODES.map((name) => [name, ['/bin/sh', script, name]]);
      const app = {
        name: 'app',
        type: 'application',
        // A slow stop must last until the test ends it.
        'stop-timeout': '10min',
        command: { 'per-node': Object.fromEntries(commands) },
        environment: { [MARK]: place, PLACE: place, MODE: 'good' },
      };
      const file = join(place, 'web.yaml');
      const groups = [{ name: WEB, preferred: ['node1'], resources: [app] }];
      writeFileSync(file, JSON.stringify({ groups }));
      const { status, stderr } = await on(cluster, 'node1', 'apply', '--yes', '-f', file);
      expect(status, stderr).toBe(0);
    },
    async definition(): Promise<Written> {
      const { json } = await post('/v1/show', { name: WEB });
      return (json['data'] as { groups: [Written] }).groups[0];
    },
    /** It is off again after the test. Returns the function that switches it off earlier. */
    switchOn(name: Switch): () => void {
      const off = () => rmSync(join(place, name), { force: true });
      writeFileSync(join(place, name), '');
      onTestFinished(off);
      return off;
    },
    /** A new browser profile, signed in as ada. An error of the page's script fails the test. */
    async open(): Promise<Page> {
      const viewport = { width: 1100, height: 740 };
      const context = await browser.newContext({ ignoreHTTPSErrors: true, viewport });
      context.setDefaultTimeout(PATIENCE_MS);
      const errors: unknown[] = [];
      context.on('weberror', (error) => errors.push(error.error()));
      onTestFinished(async () => {
        await context.close();
        expect(errors).toEqual([]);
      });
      const page = await context.newPage();
      await page.goto(`https://${address}`);
      await enter(page);
      return page;
    },
    /** It ends all sessions, and forgets all orders. */
    async restartDashboard(): Promise<void> {
      served.kill('SIGKILL');
      await endOf(served);
      await serve();
    },
    down: () => running.disposeAsync(),
  };
}

export function press(page: Page, name: string): Promise<void> {
  return page.getByRole('button', { name, exact: true }).click();
}

/** Presses a button of the group, which it opens first. */
export async function pressInside(page: Page, verb: string): Promise<void> {
  const opener = page.getByRole('button', { name: WEB, exact: true });
  if ((await opener.getAttribute('aria-expanded')) === 'false') await opener.click();
  await press(page, `${verb} ${WEB}`);
}

/** The text of the element, once it has these words. */
export async function textWith(
  page: Page,
  selector: string,
  words: string | RegExp,
): Promise<string> {
  const text = () => page.locator(selector).innerText();
  await expect.poll(text, POLLING).toMatch(words);
  return await text();
}
