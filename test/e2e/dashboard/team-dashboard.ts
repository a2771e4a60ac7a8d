/** `holdfast dashboard serve` and its accounts, on a node of an embedded cluster. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Browser, Page } from 'playwright-core';
import { PATIENCE_MS } from '../../../src/demo/cluster/local-cluster.ts';
import { PASSWORD } from '../../dashboard/a-dashboard.ts';
import { type EmbeddedCluster, HOLDFAST } from '../../tools/demo/embedded-cluster.ts';
import { freeEndpoints } from '../../tools/demo/loopback.ts';
import { type Ended, endOf, holdfast } from '../support/workspace.ts';
import { signIn } from './browser.ts';

export class TeamDashboard {
  readonly #cluster: EmbeddedCluster;
  readonly #node: string;
  #link = '';
  #end = async (): Promise<void> => undefined;

  constructor(cluster: EmbeddedCluster, node: string) {
    this.#cluster = cluster;
    this.#node = node;
  }

  get port(): string {
    return new URL(this.#link).port;
  }

  /** Runs `holdfast dashboard ARGV` on the node. */
  run(...argv: readonly string[]): Promise<Ended> {
    return holdfast(this.#cluster, this.#argv(argv), { input: PASSWORD });
  }

  account(name: string, ...roles: readonly string[]): Promise<Ended> {
    return this.run('account', name, '--password-stdin', ...roles);
  }

  /** Needs an account. After `stop`, it listens on the same port again. */
  async start(): Promise<void> {
    const file = join(dirname(this.#cluster.config.path), 'dashboard.yaml');
    const [address = ''] = freeEndpoints(1);
    writeFileSync(file, readFileSync(file, 'utf8').replace('0.0.0.0:7443', address));
    const service = spawn(process.execPath, [HOLDFAST, ...this.#argv(['serve', '--json'])], {
      stdio: ['ignore', 'pipe', 'ignore'],
      env: this.#cluster.environment,
    });
    this.#end = async () => {
      service.kill('SIGKILL');
      await endOf(service);
    };
    const [line] = await once(createInterface(service.stdout), 'line');
    this.#link = JSON.parse(line).link;
  }

  stop(): Promise<void> {
    return this.#end();
  }

  /** A new browser profile that has signed in. */
  async open(browser: Browser, name: string): Promise<Page> {
    const page = await browser.newPage({ ignoreHTTPSErrors: true });
    page.setDefaultTimeout(PATIENCE_MS);
    await page.goto(this.#link);
    await signIn(page, name, PASSWORD);
    await page.getByRole('button', { name: 'Sign out' }).waitFor();
    return page;
  }

  #argv(argv: readonly string[]): readonly string[] {
    const socket = this.#cluster.config.socketOf(this.#node);
    return ['--socket', socket, 'dashboard', ...argv, ...this.#cluster.which(this.#node)];
  }
}
