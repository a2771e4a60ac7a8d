/** A program's output under real daemons: its rotation in every mode, `holdfast logs`, and what an alert quotes. */
import { spawn } from 'node:child_process';
import {
  appendFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { stringify } from 'yaml';
import { NODES, PATIENT_TIMEOUTS } from '../../src/demo/cluster/embedded-config.ts';
import { PATIENCE_MS } from '../../src/demo/cluster/local-cluster.ts';
import { MARK } from '../../src/demo/cluster/processes.ts';
import { type EmbeddedCluster, HOLDFAST } from '../tools/demo/embedded-cluster.ts';
import { until } from '../tools/until.ts';
import { endOf, LIMIT_MS, on, workspace } from './support/workspace.ts';

vi.setConfig({ testTimeout: LIMIT_MS, hookTimeout: LIMIT_MS });

const MIB = 1024 * 1024;
const OWNER = 'node2';
const BYSTANDER = 'node3';

let cluster: EmbeddedCluster;
const file = (name: string) => join(cluster.directory, name);
const eventually = <T>(what: string, look: () => T) => until(look, { what, limitMs: PATIENCE_MS });

beforeAll(async () => {
  cluster = await workspace({ timeouts: PATIENT_TIMEOUTS, growing: true });
  // It stands for logger(1), whose message is an argument, and so ends at a zero byte.
  writeFileSync(file('logger'), `#!/bin/sh\necho "$*" >> ${file('syslog')}\n`, { mode: 0o755 });
  writeFileSync(file('syslog'), '');
  const command = ['sh', '-c', `cat >> ${file('alerts')}`];
  appendFileSync(
    cluster.config.path,
    stringify({ notifications: [{ syslog: true }, { command }] }),
  );
  const path = `PATH=${cluster.directory}:${process.env['PATH']}`;
  for (const node of NODES) cluster.prefixes.set(node, ['env', path]);
  await cluster.start();
  await cluster.whole(...NODES);
});

afterAll(() => cluster.down());

async function holdfast(...argv: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await on(cluster, BYSTANDER, ...argv);
  expect(status, stdout + stderr).toBe(0);
  return stdout;
}

/** Defines a group that runs this script on `OWNER`. In it, `after NAME` waits for that file. */
async function define(group: string, script: string, more: object = {}, ...options: string[]) {
  const after = 'after() { until [ -e "$1" ]; do sleep 0.1; done; }';
  const application = {
    name: 'app',
    type: 'application',
    command: ['sh', '-c', `${after}; ${script}`],
    directory: cluster.directory,
    environment: { [MARK]: cluster.directory },
    ...more,
  };
  const groups = [{ name: group, only: [OWNER], resources: [application] }];
  writeFileSync(file(`${group}.yaml`), stringify({ groups }));
  await holdfast('apply', '-f', file(`${group}.yaml`), ...options);
}

const debugLog = (bytes: number) => `yes a line of a debug log | head -c ${bytes}; echo`;
const folderOf = (group: string) => join(cluster.config.dataOf(OWNER), 'output', group);
const sizeOf = (path: string) => statSync(path, { throwIfNoEntry: false })?.size ?? 0;
const bytesOf = (group: string): number =>
  readdirSync(folderOf(group)).reduce((sum, name) => sum + sizeOf(join(folderOf(group), name)), 0);
const rotationOf = (group: string) =>
  eventually(`${group} is rotated`, () => existsSync(join(folderOf(group), 'app.log.1')));

test('after a rotation, logs shows the last line of a program that has fallen quiet', async () => {
  await define('import', `${debugLog(70e6)}; echo the import has ended; touch imported; sleep 600`);
  await eventually('it has printed all', () => existsSync(file('imported')));
  await rotationOf('import');
  expect(await holdfast('logs', 'import', '-n', '2')).toMatch(/\| the import has ended\n$/);
});

test('in maintenance, and with a rare monitor, 400 MB of output take less than 250 MB', async () => {
  const prints = `for i in $(seq 50); do ${debugLog(8e6)}; sleep 0.2; done`;
  await define('chatty', `after debug; ${prints}; touch done; sleep 600`, {
    'monitor-interval': '10min',
  });
  await holdfast('maintenance', '--group', 'chatty');
  writeFileSync(file('debug'), '');
  let mostBytes = 0;
  await eventually('it has printed all', () => {
    mostBytes = Math.max(mostBytes, bytesOf('chatty'));
    return existsSync(file('done'));
  });
  expect(mostBytes).toBeGreaterThan(32 * MIB);
  expect(mostBytes).toBeLessThan(250e6);
});

test('a long start is rotated, and its failure quotes the error from before the rotation', async () => {
  const script = `${debugLog(70e6)}; echo FATAL: no such table; after rotated; echo bye; exit 1`;
  const slow = { readiness: { command: ['false'] }, 'start-timeout': '2min' };
  await define('slow', script, slow, '--no-wait');
  await rotationOf('slow');
  writeFileSync(file('rotated'), '');
  await eventually('the history has the quotation', async () =>
    (await holdfast('history', '--json')).includes('FATAL: no such table | bye'),
  );
  await holdfast('stop', 'slow');
});

test('logs --follow on another node gets each line once, across a restart of the daemon and a rotation', async () => {
  const counts = 'i=0; until [ -e enough ]; do echo number $i; i=$((i+1)); sleep 0.01; done';
  const fills = `after fill; seq -f "number %.0f" $i $((i+20000)); echo end; sleep 600`;
  await define('counter', `${debugLog(64 * MIB - 200_000)}; ${counts}; ${fills}`);
  await eventually('it counts', async () => /number/.test(await holdfast('logs', 'counter')));
  const argv = ['--socket', cluster.config.socketOf(BYSTANDER), 'logs', 'counter', '-f', '-n', '1'];
  const follower = spawn(process.execPath, [HOLDFAST, ...argv], { env: cluster.environment });
  onTestFinished(() => void follower.kill('SIGKILL'));
  let output = '';
  follower.stdout.on('data', (chunk) => (output += chunk));
  await eventually('it follows', () => output.includes('number'));

  const daemon = cluster.daemon(OWNER);
  daemon.kill('SIGUSR2');
  await endOf(daemon);
  cluster.startDaemon(OWNER);
  await cluster.whole(...NODES);
  for (const name of ['enough', 'fill']) writeFileSync(file(name), '');
  await rotationOf('counter');
  await eventually('it has followed to the end', () => output.endsWith('end\n'));

  const lines = output.replaceAll(`${OWNER} app | `, '').split('\n').slice(0, -2);
  const first = Number(lines[0]?.split(' ')[1]);
  expect(lines.length).toBeGreaterThan(20_000);
  expect(lines.filter((line, at) => line !== `number ${first + at}`).slice(0, 5)).toEqual([]);
});

test('an alert that quotes control characters is whole and clean, for syslog and for a command', async () => {
  const line = String.raw`bad record: \000\001\007\r\033[31m\342\200\256\377 end`;
  await define('importer', `printf '${line}\\n'; exit 1`, {}, '--no-wait');
  const quotation = 'bad record: ??? ?\ufffd end';
  const alert = await eventually('syslog has the alert', () =>
    /importer.*bad record.*\n/.exec(readFileSync(file('syslog'), 'utf8')),
  );
  expect(alert?.[0]).toContain(quotation);
  expect(alert?.[0]).toMatch(/ \[[^\]]+\]\n$/);
  await eventually('the command has it', () =>
    readFileSync(file('alerts'), 'utf8').includes(quotation),
  );
  expect(await holdfast('history', '--json')).toContain(quotation);
  for (const name of ['alerts', `${OWNER}.log`])
    expect(readFileSync(file(name), 'utf8')).not.toMatch(/\\u00[01]|\\r|\u202e/);
});
