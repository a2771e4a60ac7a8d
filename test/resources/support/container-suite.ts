/** The tests of a container on one real engine: its scenarios, and the contract of all agents. */

import { type ChildProcess, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
} from 'vitest';
import type { Parameter } from '../../../src/cluster/definition.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { textOf } from '../../../src/linux/kernel-files.ts';
import { isPopulated } from '../../../src/linux/process/cgroup.ts';
import { startLongLived } from '../../../src/linux/process/long-lived.ts';
import { run } from '../../../src/linux/process/run.ts';
import type { Outcome } from '../../../src/resources/agent.ts';
import { ContainerAgent } from '../../../src/resources/programs/container/agent.ts';
import { engineOf } from '../../../src/resources/programs/container/engines.ts';
import { placeOf } from '../../../src/resources/programs/container/place.ts';
import { untilFrozen } from '../../linux/support/alive.ts';
import { requireKernel } from '../../linux/support/kernel.ts';
import { RESOURCE_AGENT_CONTRACT } from '../../tools/contract/resource-agent.ts';
import { ENGINES } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { until } from '../../tools/until.ts';
import { busyboxImage } from './busybox-image.ts';
import { contextOf, resource } from './definitions.ts';
import { type EngineName, startEngine, startRegistry } from './engine-stage.ts';
import { MemoryDataRecords } from './memory-data-records.ts';
import { processLab } from './process-lab.ts';
import { must } from './shell.ts';

const SCRIPT = `trap 'echo clean > /data/end; exit' TERM
echo "$GREETING, $SECRET, $HOLDFAST_REASON" > /data/told
until [ -e /data/fail ]; do sleep 0.05; done; echo out of luck; exit 3`;

export async function describeContainer(
  engine: EngineName,
  parts: readonly ('stories' | 'contract')[],
): Promise<void> {
  provide(ENGINES[engine]);
  await requireKernel('namespaces', 'control groups v2');

  describe(`a container of ${engine}`, { timeout: 120_000 }, () => {
    let context = contextOf();
    const { cgroup, slice, name } = placeOf({ ...context, name: engine });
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
      busyboxImage(root, SCRIPT, ['/data/']);
      context = contextOf({ resources: [resource('filesystem', { directory: path('') })] });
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
        const gap = engine === 'containerd' ? ' ' : '\n';
        writeFileSync(path('secrets'), `SECRET='a=b${gap}c'`, { mode: 0o600 });
        await start(
          app({ environment: ['GREETING=good day'], 'environment-file': path('secrets') }),
        );
        expect(textOf(path('told')).trim()).toBe(`good day, a=b${gap}c, failover`);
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

      if (engine === 'docker')
        it('starts while the engine still removes the killed container', async () => {
          const script = `for n in $(seq 40000); do true > /bin/$n; done; ${SCRIPT}`;
          await start(app({ command: ['/bin/sh', '-c', script] }));
          await agent.kill(app(), context);
          const states = ['docker', 'ps', '--all', `--filter=name=${name}$`, '--format={{.State}}'];
          const isRemoving = async () =>
            /removing|dead/.test((await run(states, { timeoutMs: 60_000 })).stdout);
          await until(isRemoving, { what: 'the engine removes its large layer' });
          await start();
        });

      it('reports its end as an event, with its status and without its words', async () => {
        await start(bare());
        const ended = new Promise<Outcome>((resolve) => agent.watch(bare(), context, resolve));
        writeFileSync(path('fail'), '');
        expect((await ended).detail).toMatch(/status 3 \(see `holdfast logs [^)]*\)$/);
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

      it('is refused while the volume of its image would not move', async () => {
        const local = join(root, 'local');
        mkdirSync(local, { recursive: true });
        for (const volumes of [[], [`${local}:/data`], [`${path('')}:/data/below`]]) {
          const refusal = { code: 'CONTAINER_VOLUME_UNMAPPED', missing: '/data' };
          for (const verb of ['preflight', 'checkPresent', 'start'] as const)
            expect(await agent[verb](app({ volumes }), context)).toMatchObject(refusal);
        }
        expect(isPopulated(cgroup)).not.toBe(true);
      });

      it('writes only to its volumes and its disposable directories if it is read-only', async () => {
        const script = `trap exit TERM; for d in data cache bin; do true > /$d/x && all="$all $d"; done
echo $all > /out/told; while sleep 0.05; do :; done`;
        await start(
          app({
            command: ['/bin/sh', '-c', script],
            volumes: [`${path('')}:/out`],
            disposable: ['/data', '/cache'],
            options: ['--read-only'],
          }),
        );
        expect(textOf(path('told')).trim()).toBe('data cache');
        await agent.stop(app(), context);
      });

      it('runs on, and its data outlive it, if it is adopted with a volume that does not move', async () => {
        const note = `order-${process.pid}`;
        const script = `trap 'echo $NOTE > /data/late; exit' TERM
mkdir -p /data; echo $NOTE > /data/early; echo yes > /out/told; while sleep 0.05; do :; done`;
        const parameters = {
          command: ['/bin/sh', '-c', script],
          environment: [`NOTE=${note}`],
          volumes: [`${path('')}:/out`],
        };
        const [waived, unmapped] = [app({ ...parameters, disposable: ['/data'] }), app(parameters)];
        const copies = () =>
          must('find', join(root, 'data'), '-name', 'early', '-o', '-name', 'late')
            .split('\n')
            .filter((file) => file !== '' && textOf(file).trim() === note).length;

        // The negative control: the engine deletes what is disposable.
        await start(waived);
        expect(copies()).toBe(1);
        expect(await agent.checkNextStart(waived, context)).toMatchObject({ status: 0 });
        await agent.stop(waived, context);
        await until(() => copies() === 0, { what: 'the disposable files are gone' });

        await start(waived);
        const handed = agent.note(waived, context);
        agent = newAgent();
        const dataRecords = new MemoryDataRecords();
        const owner = { ...context, dataRecords };
        expect(await agent.adopt(unmapped, owner, handed)).toMatchObject({ status: 0 });
        await until(async () => (await agent.monitor(unmapped, owner)).status === 190);
        expect(dataRecords.unsafeRestart).toMatch(/^\/data .*would stay behind on node1$/);
        expect(await agent.checkNextStart(unmapped, owner)).toMatchObject({
          code: 'RESTART_UNSAFE',
        });
        expect(logged.at(-1)).toContain(`${name}_kept_`);
        expect(await agent.monitor(unmapped, owner)).toMatchObject({
          status: 190,
          code: 'CONTAINER_VOLUME_UNMAPPED',
        });
        expect(await agent.stop(unmapped, owner)).toMatchObject({ status: 0 });
        await start();
        await agent.stop(app(), context);
        expect(copies()).toBe(2);
      });

      it('starts the image that has had the data, wherever its tag has moved', async () => {
        const moving = app({ image: image('moving') });
        const dataRecords = new MemoryDataRecords();
        const owner = { ...context, dataRecords };
        const pin = () => assertDefined(dataRecords.pin, 'the pin');
        const pullRelease = async (release: string) => {
          busyboxImage(root, SCRIPT.replace('$GREETING', release), ['/data/']);
          const argv = engineOf({ engine, image: '' }).pull(image('moving'));
          expect(await run(argv, { timeoutMs: 60_000 })).toMatchObject({ status: 0 });
        };
        const startedRelease = async (records: typeof context = owner) => {
          await agent.stop(moving, records);
          expect(await agent.start(moving, records)).toMatchObject({ status: 0, detail: '' });
          return textOf(path('told')).split(',')[0];
        };
        const restarted = (node: string) => {
          dataRecords.pin = { ...pin(), node, mayRenew: true };
          return startedRelease();
        };
        onTestFinished(() => void busyboxImage(root, SCRIPT, ['/data/']));

        await pullRelease('first');
        // It has started before the log knew pins.
        expect(await startedRelease(context)).toBe('first');
        await agent.monitor(moving, owner);
        await until(() => dataRecords.pin !== null, { what: 'the running image is pinned' });
        await pullRelease('second');
        expect(await agent.monitor(moving, owner)).toMatchObject({ status: 0 });
        expect(await restarted(context.node)).toBe('second');

        await pullRelease('first');
        expect(await restarted('another node')).toBe('second');
        expect(await agent.monitor(moving, owner)).toMatchObject({
          status: 190,
          code: 'IMAGE_TAG_MOVED',
        });
        // This pull is older than the last launch, so nobody has made it for this restart.
        expect(await restarted(context.node)).toBe('second');
        // The negative control.
        expect(await startedRelease(context)).toBe('first');
        await agent.stop(moving, owner);

        const { id, digests } = pin();
        const names = digests.map((digest) => image('moving').replace(/:1$/, `@${digest}`));
        if (engine === 'containerd') must('ctr', 'images', 'delete', '--sync', ...names);
        else must(engine, 'rmi', id);
        agent = newAgent();
        expect(await agent.preflight(moving, owner)).toMatchObject({ code: 'IMAGE_DIFFERS' });
        await until(async () => (await agent.preflight(moving, owner)).status === 0, {
          what: 'the pinned image is pulled by its digest',
        });
        expect(await startedRelease()).toBe('second');
        await agent.stop(moving, owner);

        // A new node does not pull the tag, which names another image in the registry.
        const fresh = app({ image: image('fresh') });
        await pullRelease('third');
        await until(async () => (await agent.preflight(fresh, owner)).status === 0);
        expect(await agent.start(fresh, owner)).toMatchObject({ status: 0 });
        await agent.stop(fresh, owner);
        expect(pin()).toMatchObject({ id });
        expect(logged).not.toContain(`pulled ${image('fresh')}`);

        const unknown = `sha256:${'0'.repeat(64)}`;
        dataRecords.pin = { ...pin(), id: unknown, digests: [unknown] };
        for (const verb of ['preflight', 'checkPresent', 'start'] as const)
          await expect
            .poll(async () => (await agent[verb](moving, owner)).code, { timeout: 30_000 })
            .toBe('IMAGE_DIFFERS');
        expect(isPopulated(cgroup)).not.toBe(true);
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
        run({ ...processLab(agent, newAgent, app()), context }),
      );
    }
  });
}
