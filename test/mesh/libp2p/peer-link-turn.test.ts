import { expect, test, vi } from 'vitest';
import { PeerLink, type PeerLinkOptions } from '../../../src/mesh/libp2p/peer-link.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';

test('a new link waits for its turn, and a stop ends that wait', async () => {
  const clock = new VirtualClock();
  const probe = vi.fn(async () => 'silent' as const);
  const options: Partial<PeerLinkOptions> = { clock, probe, dials: false, redialMs: 60 };
  const kept = new PeerLink(options as PeerLinkOptions);
  const stopped = new PeerLink(options as PeerLinkOptions);
  for (const link of [kept, stopped]) link.start(200);
  await clock.advance(199);
  await stopped.stop();
  expect(probe).not.toHaveBeenCalled();
  await clock.advance(2);
  expect(probe).toHaveBeenCalledOnce();
  await kept.stop();
});
