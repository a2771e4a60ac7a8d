/**
 * The previous release has read `stop-timeout: 120` as milliseconds. After the upgrade, no planned step kills the
 * application, which needs a second to stop. Each test continues the one before it.
 */
import { beforeAll, expect, test, vi } from 'vitest';
import { FEATURE_LEVEL } from '../../../../src/cluster/level.ts';
import { floatingAddress } from '../lab-config.ts';
import { Stage } from './stage.ts';

vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 });

const POLLING = { timeout: 60_000, interval: 500 };
const PROGRAM = `trap 'sleep 1; echo clean stop >> /lab/app.log; exit' TERM
  echo start >> /lab/app.log; sleep infinity & wait`;

let stage: Stage;

beforeAll(async () => {
  const timeouts = { detectionMs: 2_000, leaseMs: 6_000 };
  stage = await Stage.open({ release: 'previous', timeouts });
  return () => stage.close();
});

function apply(stopTimeout: unknown, grace: unknown, more: object = {}) {
  const resources = [
    { type: 'floating-ip', address: `${floatingAddress(0)}/24`, 'link-grace': grace },
    { type: 'application', command: ['sh', '-c', PROGRAM], 'stop-timeout': stopTimeout, ...more },
  ];
  return stage.apply([{ name: 'web', preferred: ['node1'], resources }], '--yes');
}
const story = (id = 1) => stage.ok(id, 'cat /lab/app.log');

test('daemons with bare numbers in their files and their log are upgraded', async () => {
  expect(await apply(120, 5_000)).toMatchObject({ status: 0 });
  await stage.served('web', 1);
  for (const id of [2, 1, 3]) {
    await stage.ok(id, "sed -i 's/lease: 6s/lease: 6000/' /etc/holdfast/holdfast.yaml");
    await stage.restartDaemon(id);
  }
  await expect
    .poll(() => stage.ok(1, 'holdfast history'), POLLING)
    .toMatch(new RegExp(`level.* ${FEATURE_LEVEL}\\b`));
  await stage.served('web', 1);
  expect((await stage.run(1, 'holdfast doctor')).output).toMatch(/6000\s+has\s+no\s+unit/);
  expect(
    (await stage.run(1, 'holdfast config check /etc/holdfast/holdfast.yaml')).output,
  ).toContain('write 6000s');
  expect(await story()).toBe('start');
});

test('the group serves with a critical alert, and each planned stop is refused', async () => {
  expect((await stage.daemons.status(3))?.verdict.dangers).toContainEqual(
    expect.objectContaining({
      level: 'critical',
      text: expect.stringContaining('stop-timeout: 120s'),
    }),
  );
  const commands = [
    'move web node2',
    'restart web',
    'restart web application',
    'stop web',
    'standby --cluster',
  ];
  const answers = [await apply('120s', '5s', { environment: { A: 'b' } })];
  for (const command of commands) answers.push(await stage.run(3, `holdfast ${command}`));
  for (const { status, output } of answers) {
    expect(output.replace(/\s+/g, ' ')).toContain('stop-timeout of only 120 ms');
    expect(status).not.toBe(0);
  }
  expect(await story()).toBe('start');
});

test('`apply` refuses the old file, and takes the output of `show`', async () => {
  expect((await apply(120, '5s')).output).toContain('write 120s');
  const shown = await stage.ok(1, 'holdfast show | tee /tmp/shown.yaml');
  expect(shown).toContain('stop-timeout: 120ms');
  await stage.ok(1, 'holdfast apply -f /tmp/shown.yaml');
  expect(await story()).toBe('start');
});

test('a rollback of the correction brings the alert back', async () => {
  await stage.ok(1, 'holdfast show > /tmp/shown.yaml; sed -i s/120ms/120s/ /tmp/shown.yaml');
  await stage.ok(1, 'holdfast apply -f /tmp/shown.yaml && holdfast apply --rollback web');
  expect((await stage.group('web'))?.bareTimeout).toContain('only 120 ms');
});

test('the shutdown of the daemon gives the application the time that was meant', async () => {
  await stage.daemons.cluster.node(1).stop();
  expect(await story()).toBe('start\nclean stop');
  await stage.served('web', 2);
});

test('the correction restarts nothing, and the next move stops the application cleanly', async () => {
  await stage.daemons.cluster.node(1).start();
  await stage.daemons.whole();
  expect(await apply('120s', '5s')).toMatchObject({ status: 0 });
  expect(await story(2)).toBe('start');
  await stage.waitForGroup('web', 'may go to node3', ({ preflight }) =>
    preflight.some(({ node, eligible }) => node === 'node3' && eligible),
  );
  await stage.ok(3, 'holdfast move web node3');
  expect(await story(2)).toBe('start\nclean stop');
});
