/** The wait for free space on a full file system. `../../full-filesystem.test.ts` has the scenarios. */
import { expect, it } from 'vitest';
import {
  blamedOn,
  waitForFreeSpace,
  whatIsFull,
} from '../../../../src/daemon/owner/io/free-space.ts';
import type { ActionContext, ResourceAgent } from '../../../../src/resources/agent.ts';
import {
  type LocalReplica,
  replicatedAgent,
} from '../../../../src/resources/storage/replicated/agent.ts';
import { resource } from '../../../owner/a-run.ts';
import { VirtualClock } from '../../../tools/simulation/virtual-clock.ts';

it('a wait that is interrupted while the file system hangs does not end as if there were free space', async () => {
  const clock = new VirtualClock();
  const hanging: Partial<ResourceAgent> = { checkFreeSpace: () => new Promise(() => {}) };
  const agents = new Map([['filesystem', hanging as ResourceAgent]]);
  const application = resource('app', 'application', ['data']);
  const stop = new AbortController();
  const context: Partial<ActionContext> = {
    resources: [resource('data', 'filesystem', []), application],
    signal: stop.signal,
  };
  const end = waitForFreeSpace({ clock, agents }, application, context as ActionContext).then(
    () => 'free space',
    (reason: unknown) => reason,
  );
  stop.abort('interrupted');
  await clock.advance(10_000);
  expect(await end).toBe('interrupted');
});

it('a replicated database on a full disk waits only until its standby can take over', async () => {
  const clock = new VirtualClock();
  const space = { bsize: 4_096, blocks: 1e6, bfree: 0, bavail: 0, files: 1e6, ffree: 1e6 };
  const leg = { hasSuccessor: false, measure: async () => space };
  const agent = replicatedAgent({ of: () => leg as Partial<LocalReplica> as LocalReplica }, clock);
  const ports = { clock, agents: new Map([['replicated', agent]]) };
  const database = resource('db', 'postgresql', ['data']);
  const context = {
    resources: [resource('data', 'replicated', []), database],
    signal: new AbortController().signal,
  } as Partial<ActionContext> as ActionContext;
  const codeOfExit = async () =>
    blamedOn(await whatIsFull(ports, database, context), { code: 'APPLICATION_EXITED', detail: '' })
      .code;
  let end: unknown = null;
  waitForFreeSpace(ports, database, context).catch((error: unknown) => {
    end = error;
  });
  await clock.advance(10_000);
  expect([await codeOfExit(), end]).toEqual(['FILESYSTEM_FULL', null]);
  leg.hasSuccessor = true;
  await clock.advance(2_000);
  expect([await codeOfExit(), end]).toMatchObject(['PRIMARY_CRASHED', { code: 'PRIMARY_CRASHED' }]);
});
