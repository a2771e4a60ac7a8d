/** What proves to a new daemon that a resource runs. */
import { expect, it } from 'vitest';
import { adoptWithRetries } from '../../src/resources/adopt.ts';
import {
  type ActionContext,
  NOT_RUNNING,
  OK,
  type Outcome,
  type ResourceAgent,
} from '../../src/resources/agent.ts';
import { resource } from '../cluster/a-cluster.ts';

const failed = (code: string): Outcome => ({ status: 1, code, detail: '' });
const SILENT = failed('MONITOR_TIMED_OUT');
const DEGRADED: Outcome = { status: 190, code: 'DISK_PATH_LOST', detail: '' };

/** The agent gives `answers` in turn, to any call. After them, each call succeeds. */
async function adopting(
  answers: readonly Outcome[],
  { hasAdopt = false, isLate = false, type = 'application' } = {},
) {
  const calls: string[] = [];
  const left = [...answers];
  const answer = async (call: string) => {
    calls.push(call);
    return left.shift() ?? OK;
  };
  const agent: Partial<ResourceAgent> = {
    monitor: () => answer('monitor'),
    start: () => answer('start'),
    ...(hasAdopt && { adopt: (_definition, _context, note) => answer(`adopt ${note}`) }),
  };
  const context = { signal: isLate ? AbortSignal.abort() : new AbortController().signal };
  const definition = resource('one', type);
  const clock = { now: () => 0, after: async () => void calls.push('pause') };
  const outcome = await adoptWithRetries(
    agent as ResourceAgent,
    definition,
    context as ActionContext,
    { note: 4711, clock },
  );
  return { outcome, calls };
}

it.each([OK, DEGRADED])('a resource that runs with status $status is adopted', async (found) => {
  expect(await adopting([found, found])).toEqual({ outcome: OK, calls: ['monitor', 'start'] });
});

it('a resource that does not run is not started', async () => {
  expect(await adopting([NOT_RUNNING])).toEqual({ outcome: NOT_RUNNING, calls: ['monitor'] });
});

it('an agent with its own adoption gets the note of the earlier agent, and no other call', async () => {
  expect(await adopting([], { hasAdopt: true })).toEqual({ outcome: OK, calls: ['adopt 4711'] });
});

it.each([SILENT, failed('APPLICATION_NOT_ANSWERING')])(
  'a busy daemon asks again after $code',
  async (late) => {
    const calls = ['monitor', 'pause', 'monitor', 'start'];
    expect(await adopting([late])).toEqual({ outcome: OK, calls });
  },
);

it('a disk that another node has taken is not asked again', async () => {
  const fenced = failed('DISK_FENCED');
  expect((await adopting([fenced], { hasAdopt: true })).outcome).toEqual(fenced);
});

it('a resource that stays silent is not adopted', async () => {
  const { outcome, calls } = await adopting(Array(3).fill(SILENT));
  expect([outcome, calls.join(' ')]).toEqual([SILENT, 'monitor pause monitor pause monitor']);
});

it('a disk is adopted after a pause of the storage', async () => {
  const { outcome } = await adopting(Array(10).fill(failed('DISK_SLOW')), { type: 'disk' });
  expect(outcome).toEqual(OK);
});

it('a mount that has refused once is not asked again', async () => {
  const refusal = failed('FILESYSTEM_UNWRITABLE');
  expect((await adopting([OK, refusal], { type: 'filesystem' })).outcome).toEqual(refusal);
});

it('a silent resource is not asked again after the deadline', async () => {
  expect(await adopting([SILENT], { isLate: true })).toEqual({
    outcome: SILENT,
    calls: ['monitor', 'pause'],
  });
});
