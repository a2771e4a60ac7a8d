/** `test/e2e/wrong-mtu.long.test.ts` sends the real pings. */
import { expect, it } from 'vitest';
import { MtuWatch } from '../../../../src/daemon/detector/io/mtu-watch.ts';
import { VirtualClock } from '../../../tools/simulation/virtual-clock.ts';

function watching(isLost: (trial: number) => boolean) {
  const clock = new VirtualClock();
  let trials = 0;
  const watch = new MtuWatch({
    clock,
    addresses: () => ['good', 'bad'],
    probe: async (_, wait) => {
      await wait();
      trials += 1;
      return new Map(isLost(trials) ? [['bad', 9000]] : []);
    },
  });
  watch.start();
  return { clock, watch, trials: () => trials };
}

it('a lasting loss is named within half a minute, until a large ping returns', async () => {
  let isLost = true;
  const { clock, watch } = watching(() => isLost);
  await clock.advance(30_000);
  expect([watch.lostBytes('good'), watch.lostBytes('bad')]).toEqual([undefined, 9000]);
  isLost = false;
  await clock.advance(30_000);
  expect(watch.lostBytes('bad')).toBeUndefined();
});

it('a few losses in a row are not named', async () => {
  const { clock, watch } = watching((trial) => trial % 6 !== 0);
  expect(await clock.until(() => watch.lostBytes('bad') !== undefined, 90_000, 500)).toBe(false);
});

it('a stopped watch makes no trial', async () => {
  const { clock, watch, trials } = watching(() => true);
  watch.stop();
  await clock.advance(60_000);
  expect(trials()).toBe(0);
});
