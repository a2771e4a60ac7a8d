/** Volumes on Linux 6.12, which crashes if a withdrawal ends. */
import { expect, it } from 'vitest';
import { LIMIT, resultOf } from './result-of.ts';

const kernel = expect.stringMatching(/^6\.12\./);

it.for(['volume', 'volume-upkeep --only wait'])(
  '%s loses nothing, and crashes no kernel',
  LIMIT,
  async (scenario, { signal }) => {
    const result = await resultOf(`${scenario} --system debian-13`, signal);
    expect(result).toMatchObject({ ok: true, kernel, lost: 0, kernelCrashes: 0 });
  },
);

it.for(['keep', 'udev-mask'])(
  'Linux 6.12 crashes with the sabotage %s',
  LIMIT,
  async (sabotage, { signal }) => {
    const scenario = `volume --rounds 1 --fault isolate --sabotage ${sabotage}`;
    const result = await resultOf(`${scenario} --system debian-13`, signal);
    expect(result).toMatchObject({ ok: false, kernel, lost: 0, kernelCrashes: 1 });
  },
);
