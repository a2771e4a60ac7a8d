/** The tests of a container on one real engine: its scenarios, and the contract of all agents. */

import { type ChildProcess, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { Parameter } from '../../../src/cluster/definition.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { textOf } from '../../../src/linux/kernel-files.ts';
import { isPopulated } from '../../../src/linux/process/cgroup.ts';
import { startLongLived } from '../../../src/linux/process/long-lived.ts';
import type { Outcome } from '../../../src/resources/agent.ts';
import { ContainerAgent } from '../../../src/resources/types/container/agent.ts';
import { placeOf } from '../../../src/resources/types/container/place.ts';
import { untilFrozen } from '../../linux/support/alive.ts';
import { requireKernel } from '../../linux/support/kernel.ts';
import { RESOURCE_AGENT_CONTRACT } from '../../tools/contract/resource-agent.ts';
import { ENGINES } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { until } from '../../tools/until.ts';
import { busyboxImage } from './busybox-image.ts';
import { contextOf, resource } from './definitions.ts';
import { type EngineName, startEngine, startRegistry } from './engine-stage.ts';
import { processLab } from './process-lab.ts';

const SCRIPT = `trap 'echo clean > /data/end; exit' TERM
echo "$GREETING, $SECRET, $HOLDFAST_REASON" > /data/told
until [ -e /data/fail ]; do sleep 0.05; done; echo out of luck; exit 3`;

const context = contextOf();

export async function describeContainer(
  engine: EngineName,
  parts: readonly ('stories' | 'contract')[],
): Promise<void> {
  provide(ENGINES[engine]);
  await requireKernel('namespaces', 'control groups v2');

  describe(`a container of ${engine}`, { timeout: 120_000 }, () => {
    const { cgroup, slice } = placeOf({ ...context, name: engine });
    const logged: string[] = [];
    let root = '';
    let daemon: ChildProcess | null;
    let registry: Server;
    let agent: ContainerAgent;

    const path = (name: string) => join(root, 'volume', name);
    const image = (name: string) =>
      `localhost:${(registry.address() as AddressInfo).port}/${name}:1`;
    const newAgent = () =>
      new ContainerAgent({ clock, logDirectory: root, log: (line) => logged.push(line) });
    const bare = (more: Record<string, Parameter> = {}) =>
      resource(
        'container',
        { engine, image: image('app'), volumes: [`${path('')}:/data`], ...more },
        { name: engine, startTimeoutMs: 60_000 },
      );
    const app = (more: Record<string, Parameter> = {}) =>
      bare({
        recover: ['rm', '-f', path('told')],
        readiness: ['command', 'test', '-s', path('told')],
        ...more,
      });
    const start = async (definition = app()) =>
      expect(await agent.start(definition, context)).toMatchObject({ status: 0, detail: '' });

    beforeAll(async () => {
      root = mkdtempSync('/var/tmp/holdfast-box-');
      busyboxImage(root, SCRIPT);
      daemon = await startEngine(engine, root);
      registry = await startRegistry(root, engine === 'docker' ? daemon?.pid : undefined);
    });
    beforeEach(() => {
      mkdirSync(path(''));
      agent = newAgent();
    });
    afterEach(async () => {
      daemon?.kill('SIGCONT');
      await agent.kill(app(), context);
      rmSync(path(''), { recursive: true });
    });
    afterAll(async () => {
      // A graceful run makes the engine forget the killed one.
      mkdirSync(path(''));
      await agent.start(app(), context);
      await agent.stop(app(), context);
      registry.close();
      if (daemon?.kill()) await once(daemon, 'exit');
      spawnSync('find', ['/sys/fs/cgroup', '-type', 'd', '-path', `*/${slice}*`, '-delete']);
      rmSync(root, { recursive: true });
    });

    // First, because the other tests need the image.
    it('makes the node eligible only after the image was pulled', async () => {
      expect(await agent.preflight(app(), context)).toMatchObject({ code: 'IMAGE_MISSING' });
      await until(() => logged.length > 0, { what: 'the pull has ended' });
      expect(logged).toEqual([`pulled ${image('app')}`]);
      expect(await agent.preflight(app(), context)).toMatchObject({ status: 0 });
      const unknown = app({ image: image('unknown') });
      expect(await agent.start(unknown, context)).toMatchObject({ code: 'IMAGE_MISSING' });
    });

    if (parts.includes('stories')) {
      it('gets its variables, is frozen with the lease, and stops in order', async () => {
        writeFileSync(path('secrets'), 'SECRET=a=b c', { mode: 0o600 });
        await start(
          app({ environment: ['GREETING=good day'], 'environment-file': path('secrets') }),
        );
        expect(textOf(path('told')).trim()).toBe('good day, a=b c, failover');
        await agent.suspend(app(), context);
        await untilFrozen(cgroup);
        expect(await agent.stop(app(), context)).toEqual({ status: 0, code: null, detail: '' });
        expect(textOf(path('end'))).toContain('clean');
      });

      it('is killed by the guardian while its engine hangs, and its name is no obstacle', async () => {
        await agent.prepare(app(), context);
        const items = agent.teardown(app(), context);
        await start();
        daemon?.kill('SIGSTOP');
        for (const item of items) await processLab(agent, newAgent, app()).undo(item);
        expect(isPopulated(cgroup)).toBe(false);
        daemon?.kill('SIGCONT');
        agent = newAgent();
        await start();
      });

      it('reports its end as an event, with status and last words', async () => {
        await start(bare());
        const ended = new Promise<Outcome>((resolve) => agent.watch(bare(), context, resolve));
        writeFileSync(path('fail'), '');
        expect((await ended).detail).toMatch(/status 3.*out of luck/);
      });

      it('is only suspect if it outlives its client, and still stops in order', async () => {
        await start();
        const heard: Outcome[] = [];
        agent.watch(app(), context, (outcome) => heard.push(outcome));
        process.kill((agent.note(app(), context) as { pid: number }).pid, 'SIGKILL');
        await until(
          async () => (await agent.monitor(app(), context)).code === 'CONTAINER_DETACHED',
        );
        await agent.suspend(app(), context);
        expect(heard).toEqual([]);
        expect(await agent.stop(app(), context)).toMatchObject({ status: 0 });
        expect(textOf(path('end'))).toContain('clean');
      });

      it('never runs if the engine starts it after the kill', async () => {
        mkdirSync(join(cgroup, 'late'), { recursive: true });
        await agent.kill(app(), context);
        const output = { kind: 'file', path: path('late') } as const;
        const late = await startLongLived({
          argv: ['echo', 'ran'],
          cgroup: join(cgroup, 'late'),
          output,
        });
        await until(() => isPopulated(cgroup) === true, { what: 'it has entered' });
        await agent.preflight(app(), context);
        expect(await late.ended).toMatchObject({ signal: 'SIGKILL' });
        expect(textOf(path('late'))).toBe('');
      });
    }

    if (parts.includes('contract')) {
      it.each(RESOURCE_AGENT_CONTRACT)('$name', ({ run }) =>
        run(processLab(agent, newAgent, app())),
      );
    }
  });
}
