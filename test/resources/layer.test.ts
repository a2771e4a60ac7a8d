/** What a storage layer decides without a kernel. `stack.long.test.ts` has the real maps. */
import { expect, it } from 'vitest';
import { HoldfastError } from '../../src/lib/error.ts';
import { adopt } from '../../src/resources/adopt.ts';
import { VolumeGroupAgent } from '../../src/resources/agents/stack/volume-group.ts';
import { monotonicClock as clock } from '../../src/system/clock.ts';
import { contextOf, deviceOf, resource } from './support/definitions.ts';

const incomplete = () => Promise.reject(new HoldfastError('VOLUME_GROUP_INCOMPLETE'));

class Degraded extends VolumeGroupAgent {
  protected override isOpen = () => true;
  protected override open = incomplete;
  protected override inspect = incomplete;
}

it('a new daemon adopts a degraded volume group, but not an inactive one', async () => {
  const disk = resource('disk', { device: '/dev/null' });
  const pool = resource('volume-group', { name: 'holdfast_absent', disks: [disk.name] });
  const context = contextOf({ resources: [disk, pool] });
  const options = { clock, deviceOf };
  expect(await adopt(new Degraded(options), pool, context, null)).toMatchObject({ status: 0 });
  expect(await adopt(new VolumeGroupAgent(options), pool, context, null)).toMatchObject({
    status: 7,
  });
});
