/** The log and the history write a failure as `CODE: detail`, so no detail may begin with its code. */
import { expect, it } from 'vitest';
import { callAgent, failed } from '../../../src/daemon/owner/io/call-agent.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import { PROBLEMS } from '../../../src/lib/problems.ts';
import type { ResourceAgent } from '../../../src/resources/agent.ts';
import { outcomeOf } from '../../../src/resources/outcome.ts';
import { guarded } from '../../../src/resources/storage/disk/outcomes.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';

const { signal } = new AbortController();
const work = () => Promise.reject(new HoldfastError('OCF_AGENT_MISSING', { agent: 'x:y' }));
const ports = { clock: new VirtualClock(), agents: new Map([['ocf', {} as ResourceAgent]]) };

it.each([
  ['the daemon', () => callAgent(ports, { type: 'ocf', timeoutMs: 1_000, outer: signal, work })],
  ['an agent', () => outcomeOf(work)],
  ['the agent of a disk', () => guarded(signal, work)],
])('an error that %s catches has its code once', async (_who, call) => {
  expect(await call()).toMatchObject({
    code: 'OCF_AGENT_MISSING',
    detail: `${PROBLEMS.OCF_AGENT_MISSING.cause} (agent=x:y)`,
  });
});

const DIRTY = 'too many\n\x1b[2Jclients\0';

it.each([
  ['an outcome', async () => failed('OCF_FAILED', DIRTY)],
  ['an error', () => Promise.reject(new HoldfastError('OCF_FAILED', { detail: DIRTY }))],
  ['an exception', () => Promise.reject(new Error(DIRTY))],
])('what %s quotes of a program becomes one clean line', async (_what, work) => {
  const { detail } = await callAgent(ports, { type: 'ocf', timeoutMs: 1_000, outer: signal, work });
  expect(detail).toContain('too many clients?');
});
