/** A new connection gets a heartbeat at once. */
import { expect, it } from 'vitest';
import type { Step } from '../../../src/daemon/world.ts';
import { ScenarioCluster } from '../../tools/simulation/scenario-cluster.ts';

/** The simulated network carries a frame in one millisecond; both ends see a connection open by then. */
const TRAVEL_MS = 3;

it('is sent at once over a connection that has just opened, on each interconnect alone', async () => {
  const cluster = new ScenarioCluster({ nodes: 3 });
  const lines: (Step & { readonly node: string })[] = [];
  cluster.traced = ({ name }, step) => lines.push({ ...step, node: name });
  cluster.start();
  const served = await cluster.clock.until(() => cluster.serving() !== null, 20_000);
  expect(served).toBe(true);
  for (const over of ['ic1', 'ic2']) {
    cluster.cut('node3', over, true);
    await cluster.clock.advance(400);
    cluster.cut('node3', over, false);
    await cluster.clock.advance(400);
  }
  const openings = lines.flatMap(({ atMs, node, event }) =>
    event.kind === 'link' && event.state === 'open' ? { atMs, node, event } : [],
  );
  // Six pairs of ends for each interconnect when they start, four ends for each cut that ends.
  expect(openings.length).toBeGreaterThanOrEqual(20);
  for (const { atMs, node, event } of openings) {
    const heard = lines.some(
      (line) =>
        line.node === node &&
        line.event.kind === 'heartbeat' &&
        line.event.heartbeat.from === event.node &&
        line.event.over === event.over &&
        line.atMs >= atMs &&
        line.atMs <= atMs + TRAVEL_MS,
    );
    expect(heard, `${node} at ${atMs}: ${JSON.stringify(event)}`).toBe(true);
  }
  cluster.end();
});
