/** The start of a container. The engine is a stand-in that starts no container. */
import { existsSync, rmdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { textOf } from '../../../src/linux/kernel-files.ts';
import { ContainerAgent } from '../../../src/resources/programs/container/agent.ts';
import { placeOf } from '../../../src/resources/programs/container/place.ts';
import { requireKernel } from '../../linux/support/kernel.ts';
import { scratch } from '../../tools/scratch.ts';
import { until } from '../../tools/until.ts';
import { contextOf, resource } from '../support/definitions.ts';

await requireKernel('control groups v2');

/** It has an image without volumes, and no container. */
const ctr = (directory: string) => `#!/bin/sh
case "$1 $2" in
  run*) touch ${directory}/ran ;;
  'images list') echo 'app:1 manifest sha256:01 1MiB' ;;
  'content get') echo '{"config": {"digest": "sha256:02"}}' ;;
  'containers info') echo 'not found' >&2; exit 1 ;;
  *) echo ok ;;
esac
`;

it('a renewal thaws the empty control group of a start, and no sealed one', async () => {
  const directory = scratch('holdfast-container-hold-');
  const begun = join(directory, 'begun');
  writeFileSync(join(directory, 'ctr'), ctr(directory), { mode: 0o755 });
  vi.stubEnv('PATH', `${directory}:${process.env['PATH']}`);
  const recover = ['sh', '-c', `echo yes > ${begun}; exec sleep 600`];
  const definition = resource('container', { engine: 'containerd', image: 'app:1', recover });
  const agent = new ContainerAgent({ clock, logDirectory: directory, log: () => {} });
  const context = contextOf();
  const { cgroup } = placeOf({ ...context, ...definition });
  const interrupt = new AbortController();
  const starting = agent.start(definition, { ...context, signal: interrupt.signal });
  const kill = async () => {
    interrupt.abort();
    await Promise.allSettled([starting]);
    await agent.kill(definition, context);
  };
  onTestFinished(async () => {
    await kill();
    rmdirSync(cgroup);
    vi.unstubAllEnvs();
  });
  const frozenAfter = async (verb: 'suspend' | 'resume') => {
    expect(await agent[verb](definition, context)).toMatchObject({ status: 0 });
    return textOf(join(cgroup, 'cgroup.freeze')).trim();
  };

  await until(() => textOf(begun) !== '', { what: 'the recovery has begun' });
  expect([await frozenAfter('suspend'), await frozenAfter('resume')]).toEqual(['1', '0']);
  await kill();
  expect(await frozenAfter('resume')).toBe('1');
});

it('a link that the container has left in one volume does not become another volume', async () => {
  const directory = scratch('holdfast-container-link-');
  writeFileSync(join(directory, 'ctr'), ctr(directory), { mode: 0o755 });
  vi.stubEnv('PATH', `${directory}:${process.env['PATH']}`);
  symlinkSync('/', join(directory, 'conf'));
  const volumes = [`${directory}:/data`, `${directory}/conf:/conf`];
  const definition = resource('container', { engine: 'containerd', image: 'app:1', volumes });
  const agent = new ContainerAgent({ clock, logDirectory: directory, log: () => {} });
  const context = contextOf({ resources: [definition] });
  onTestFinished(async () => {
    await agent.kill(definition, context);
    const { cgroup } = placeOf({ ...context, ...definition });
    if (existsSync(cgroup)) rmdirSync(cgroup);
    vi.unstubAllEnvs();
  });
  expect(await agent.start(definition, context)).toMatchObject({ code: 'PATH_NOT_TRUSTED' });
  expect(existsSync(join(directory, 'ran'))).toBe(false);
});
