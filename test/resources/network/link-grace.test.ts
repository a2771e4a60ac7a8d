/** How long a repair waits for its link. */
import { expect, it } from 'vitest';
import type { Link } from '../../../src/linux/network/network.ts';
import { OK, type Outcome } from '../../../src/resources/agent.ts';
import { whenLinkIsBack } from '../../../src/resources/network/link-grace.ts';
import { failed } from '../../../src/resources/outcome.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';
import { contextOf } from '../support/definitions.ts';

function aRepair(isCutOff: boolean) {
  const clock = new VirtualClock();
  const world = { carrier: false, answer: OK, outcome: null as Outcome | null };
  const action = { ...contextOf(), startTimeoutMs: 1_000, isCutOff: () => isCutOff };
  const find = async () => ({ up: true, carrier: world.carrier }) as Link;
  void whenLinkIsBack(action, { clock, device: 'eth0', find }, async () => world.answer).then(
    (outcome) => {
      world.outcome = outcome;
    },
  );
  const after = async (ms: number) => {
    await clock.advance(ms);
    return world.outcome;
  };
  return { world, after };
}

it('a repair outlasts a lost link and a refusal, however long they are', async () => {
  const { world, after } = aRepair(false);
  expect(await after(20_000)).toBeNull();
  Object.assign(world, { carrier: true, answer: failed('NETWORK_CHANGE_REFUSED', '') });
  expect(await after(20_000)).toBeNull();
  world.answer = OK;
  expect(await after(200)).toEqual(OK);
});

it('an owner that is cut off gives up after the grace time', async () => {
  const { after } = aRepair(true);
  expect(await after(4_900)).toBeNull();
  expect(await after(200)).toMatchObject({ code: 'LINK_DOWN' });
});
