/** The agent's part of an early start. Times are rounded to 100 ms. */
import { expect, it } from 'vitest';
import { launchBeforeAddresses } from '../../../src/resources/programs/early-start.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';

async function stepsOf({ isAllowed = true, upMs = 500, endsMs = Infinity, abortsMs = 9_000 }) {
  const steps: string[] = [];
  const clock = new VirtualClock();
  const beganMs = clock.now();
  const now = () => clock.now() - beganMs;
  const note = (what: string) => void steps.push(`${what} ${Math.round(now() / 100) * 100}`);
  const allowNonlocalBind = () => {
    note('ask');
    return isAllowed ? { [Symbol.dispose]: () => note('give back') } : null;
  };
  const abort = new AbortController();
  clock.alarm(abortsMs, () => abort.abort());
  launchBeforeAddresses({
    clock,
    allowNonlocalBind,
    action: { signal: abort.signal, awaitsAddresses: () => now() < upMs },
    launch: async () => note('launch'),
    isAlive: () => now() < endsMs,
  }).then(
    () => note('probe'),
    () => note('aborted'),
  );
  await clock.advance(1_000);
  return steps;
}

it.each([
  ['an early start', {}, ['ask 0', 'launch 0', 'give back 500', 'probe 500']],
  ['an ordinary start', { upMs: 0 }, ['launch 0', 'probe 0']],
  ['a node that forbids the bind', { isAllowed: false }, ['ask 0', 'launch 500', 'probe 500']],
  ['a server that exits', { endsMs: 200 }, ['ask 0', 'launch 0', 'give back 200', 'probe 200']],
  ['an interruption', { abortsMs: 300 }, ['ask 0', 'launch 0', 'give back 300', 'aborted 300']],
])('%s', async (_, options, steps) => {
  expect(await stepsOf(options)).toEqual(steps);
});
