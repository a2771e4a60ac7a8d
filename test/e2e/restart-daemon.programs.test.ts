/** The packages restart a daemon only if it would start again. The script runs in a mount namespace of its own. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { scratch } from '../tools/scratch.ts';
import { ROOT } from '../tools/tiers.ts';

const SOUND = readFileSync(join(ROOT, 'config/three-nodes.yaml'), 'utf8');

/** The node has run before. */
function afterUpgrade(file: string | Buffer | null) {
  const directory = scratch('holdfast-restart-');
  for (const folder of ['bin', 'etc/holdfast', 'data/log'])
    mkdirSync(join(directory, folder), { recursive: true });
  if (file !== null) writeFileSync(join(directory, 'etc/holdfast/holdfast.yaml'), file);
  const launcher = `#!/bin/sh\nexec ${process.execPath} ${ROOT}/src/holdfast.js "$@"\n`;
  writeFileSync(join(directory, 'bin/holdfast'), launcher, { mode: 0o755 });
  const script = `mount -t overlay -o lowerdir=bin:/usr/bin overlay /usr/bin &&
    mount -t overlay -o lowerdir=etc:/etc overlay /etc &&
    sh ${ROOT}/config/package/restart-daemon.sh echo restarted`;
  return spawnSync('unshare', ['--mount', 'sh', '-c', script], {
    cwd: directory,
    encoding: 'utf8',
    env: { ...process.env, HOLDFAST_DATA_DIRECTORY: join(directory, 'data') },
  });
}

it.each([
  ['a sound file', SOUND],
  ['no file', null],
  ['a fault that the daemon tolerates', SOUND.replace(/(directory: \/srv\S+)/, '$1\u00a0')],
])('restarts the daemon of a node with %s', (_, file) => {
  expect(afterUpgrade(file)).toMatchObject({ status: 0, stdout: 'restarted\n' });
});

it.each([
  ['NOT_UTF8', Buffer.from(`# für den Laden\n${SOUND}`, 'latin1')],
  ['CONFIG_INVALID', SOUND.replace(/identity: .*/, 'identity: sdb')],
])('leaves the daemon running, and names %s', (code, file) => {
  const { status, stdout, stderr } = afterUpgrade(file);
  expect({ status, stdout }).toEqual({ status: 0, stdout: '' });
  expect(stderr).toContain(code);
  expect(stderr).toContain('systemctl restart holdfast');
});
