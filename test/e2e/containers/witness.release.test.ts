/** The image of the network witness, built and run as docs/configure/witness.md says. */
import { execFileSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { SMALL_NODE } from '../../../src/daemon/witness/io/network/argv.ts';
import { until } from '../../tools/lab/kernel/index.ts';
import { root } from './engine/images.ts';

const IMAGE = 'holdfast-witness:test';
const docker = (...argv: string[]): string =>
  execFileSync('docker', argv, { cwd: root, encoding: 'utf8' }).trim();

test('the image of the witness keeps its key over a restart', { timeout: 900_000 }, async () => {
  docker('build', '--quiet', '--tag', IMAGE, '--target', 'witness', '-f', 'docker/Dockerfile', '.');
  const id = docker('run', '--detach', '--network', 'none', IMAGE);
  onTestFinished(() => void docker('rm', '--force', '--volumes', id));
  const keyAtStart = (count: number) =>
    until(() => docker('logs', id).match(/:7401\/\S{43}/g)?.[count], {
      what: 'the witness listens',
      limitMs: 60_000,
      intervalMs: 500,
    });
  const key = await keyAtStart(0);
  docker('restart', id);
  expect(await keyAtStart(1)).toBe(key);
  expect(JSON.parse(docker('inspect', '--format', '{{json .Args}}', id))).toEqual(
    expect.arrayContaining(SMALL_NODE),
  );
});
