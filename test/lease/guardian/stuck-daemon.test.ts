import { once } from 'node:events';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { helpStuckDaemon, watchForStuckDaemon } from '../../../src/lease/guardian/stuck-daemon.ts';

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

/** The guardian wants to exit at once. Returns the number of releases that it has waited for. */
async function releasesBeforeExit(daemon: { isStuck: boolean; hasMirror: boolean }) {
  let releases = 0;
  const endOfHelp = watchForStuckDaemon({
    clock: { now: () => 0, after: () => turn() },
    isStuck: () => daemon.isStuck,
    async releaseMirrors() {
      releases += 1;
      if (daemon.hasMirror) daemon.isStuck = false;
    },
    log: () => {},
  });
  await endOfHelp();
  return releases;
}

it.each([
  ['waits for no daemon that is gone', { isStuck: false, hasMirror: true }, 0],
  [
    'releases a daemon that sticks after its pipe has closed',
    { isStuck: true, hasMirror: true },
    1,
  ],
  ['does not wait for a daemon that it cannot help', { isStuck: true, hasMirror: false }, 1],
])('a guardian that ends %s', async (_, daemon, releases) => {
  expect(await releasesBeforeExit(daemon)).toBe(releases);
});

it('a guardian that ends leaves no release running', async () => {
  let state: 'waiting' | 'running' | 'killed' = 'waiting';
  const endOfHelp = watchForStuckDaemon({
    clock: { now: () => 0, after: () => turn() },
    // A next daemon starts as soon as the release runs.
    isStuck: () => state === 'waiting',
    async releaseMirrors(signal) {
      state = 'running';
      await once(signal, 'abort');
      await turn();
      state = 'killed';
    },
    log: () => {},
  });
  await endOfHelp();
  expect(state).toBe('killed');
});
