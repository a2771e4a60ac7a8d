import { expect, it } from 'vitest';
import { helpStuckDaemon } from '../../../src/lease/guardian/stuck-daemon.ts';

/** The guardian ends after the last look. Returns the looks after which a release began. */
async function releasesIn(looks: readonly boolean[], failures = 0): Promise<readonly number[]> {
  const gone = new AbortController();
  const releases: number[] = [];
  let looked = -1;
  const after = async () => {
    looked += 1;
    if (looked === looks.length) gone.abort();
  };
  const releaseMirrors = async () => {
    releases.push(looked);
    if (releases.length <= failures) throw new Error('out of memory');
  };
  const isStuck = () => looks[looked] ?? true;
  const clock = { now: () => 0, after };
  await helpStuckDaemon({ clock, isStuck, releaseMirrors, log: () => {} }, gone.signal);
  return releases;
}

it('an exit that is seen once releases nothing', async () => {
  expect(await releasesIn([false, true, false, true])).toEqual([]);
});

it('the mirrors of a daemon that stays stuck are released once', async () => {
  expect(await releasesIn([false, true, true, true, true])).toEqual([2]);
});

it('a release that fails is tried again', async () => {
  expect(await releasesIn([true, true, true, true], 1)).toEqual([1, 2]);
});
