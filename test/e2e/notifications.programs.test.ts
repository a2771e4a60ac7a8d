/** One of two webhooks is revoked. Real daemons report that everywhere, and never show its secret path. */
import { appendFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import type { Findings } from '../../src/cli/doctor/finding.ts';
import { GROUP, NODES } from '../../src/demo/cluster/embedded-config.ts';
import { PATIENCE_MS } from '../../src/demo/cluster/local-cluster.ts';
import { aChat } from '../operator/server/a-chat.ts';
import { ask } from '../operator/server/unix-client.ts';
import { LIMIT_MS, on, workspace } from './support/workspace.ts';

const SECRET = '/hooks/hunter2';
const POLLING = { timeout: PATIENCE_MS, interval: 500 };

test('a revoked webhook is an alert on every node, until a trial alert arrives', {
  timeout: 2 * LIMIT_MS,
}, async () => {
  const chat = await aChat();
  const cluster = await workspace();
  onTestFinished(() => cluster.down());
  const receivers = ['/good', SECRET].map((path) => ({ webhook: chat.url + path }));
  appendFileSync(cluster.config.path, `notifications: ${JSON.stringify(receivers)}\n`);
  await cluster.start();
  await cluster.served();
  const doctor = async (...more: readonly string[]) => {
    const { stdout } = await on(cluster, 'node2', 'doctor', '--json', ...more);
    const { findings } = JSON.parse(stdout) as { readonly findings: Findings };
    return findings.filter(({ check }) => check === 'notifications');
  };

  chat.answers.set(SECRET, 404);
  await on(cluster, 'node1', 'maintenance', '--group', GROUP);
  const alert = `cannot send notifications to receiver 2 (webhook ${chat.host}): HTTP status 404`;
  await expect
    .poll(
      () =>
        chat
          .got('/good')
          .map(({ text }) => text)
          .join(),
      POLLING,
    )
    .toContain(alert);
  const shown = [JSON.stringify(chat.got('/good'))];
  for (const node of NODES) {
    const { stdout } = await on(cluster, node, 'status', '--json');
    const { text: metrics } = await ask(cluster.config.socketOf(node), 'GET', '/metrics');
    expect(stdout).toContain(alert);
    expect(metrics).toMatch(
      /^holdfast_receiver_failing\{node="node\d",receiver="receiver 2 .*"\} 1$/m,
    );
    shown.push(stdout, metrics);
  }
  expect(await doctor()).toContainEqual(
    expect.objectContaining({ level: 'warning', text: expect.stringContaining(alert) }),
  );

  const trial = await doctor('--notify');
  expect(trial.map(({ level }) => level)).toEqual(NODES.flatMap(() => ['good', 'failure']));
  const trials = chat.got('/good').filter(({ topic }) => topic === 'trial');
  expect(trials.map(({ from }) => from).toSorted()).toEqual([...NODES]);
  expect([shown, JSON.stringify(trial), cluster.logs()].join()).not.toContain(SECRET);

  chat.answers.clear();
  expect((await doctor('--notify')).map(({ level }) => level)).toEqual(
    NODES.flatMap(() => ['good', 'good']),
  );
  for (const node of NODES)
    await cluster.seen(node, 'no receiver fails', ({ members }) =>
      members.every((member) => member.receivers === undefined),
    );
});
