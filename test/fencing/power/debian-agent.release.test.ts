/**
 * A fence agent as Debian ships it: `fence_dummy`, which has the library of all the others and switches a
 * file in place of a machine. Its packages are unpacked beside the system, not installed.
 */

import { chmod, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { PowerDevice } from '../../../src/fencing/power/fence-agent.ts';
import { powerFence } from '../../../src/fencing/power/power-fence.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { run } from '../../../src/linux/process/run.ts';
import { refreshLists } from '../../tools/sandbox/packages.ts';

const PACKAGES = ['fence-agents', 'python3-pexpect', 'python3-ptyprocess', 'python3-pycurl'];
const bound = { timeoutMs: 120_000, signal: new AbortController().signal };

let place: string;
let program: string;

beforeAll(async () => {
  place = await mkdtemp(join(tmpdir(), 'fence-agents-'));
  refreshLists();
  await run(['sh', '-c', `cd ${place} && apt-get download ${PACKAGES.join(' ')}`], bound);
  const files = (await readdir(place)).filter((name) => name.endsWith('.deb'));
  expect(files).toHaveLength(PACKAGES.length);
  for (const file of files) await run(['dpkg-deb', '-x', join(place, file), place], bound);
  program = join(place, 'fence_dummy');
  const modules = `${place}/usr/share/fence:${place}/usr/lib/python3/dist-packages`;
  const start = `PYTHONPATH=${modules} exec python3 ${place}/usr/sbin/fence_dummy`;
  await writeFile(program, `#!/bin/sh\n${start}\n`);
  await chmod(program, 0o755);
});
afterAll(() => rm(place, { recursive: true, force: true }));

describe('fence_dummy of Debian', () => {
  const device = (options: PowerDevice['options']): PowerDevice => ({
    level: 1,
    program,
    options,
    verify: true,
    timeoutMs: 30_000,
    delayMs: 0,
    retries: 0,
    retryDelayMs: 0,
  });

  it.each(['off', 'reboot'] as const)('%s: the machine is known to be off', async (action) => {
    const machine = join(place, action);
    await writeFile(machine, 'on');
    const devices = [device({ type: 'file', status_file: machine })];
    const outcome = await powerFence({ action, devices }, { clock, signal: bound.signal });
    expect(outcome).toEqual({ down: true, level: 1, reasons: [] });
    expect(await readFile(machine, 'utf8')).toBe(action === 'off' ? 'off' : 'on');
  });

  it('that fails says why', async () => {
    const devices = [device({ type: 'fail' })];
    const outcome = await powerFence({ action: 'off', devices }, { clock, signal: bound.signal });
    expect(outcome.down).toBe(false);
    expect(outcome.reasons.join()).toMatch(/\w/);
  });
});
