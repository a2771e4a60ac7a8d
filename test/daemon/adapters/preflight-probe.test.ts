/** A preflight check that gets no answer names its cause. */
import { expect, it } from 'vitest';
import type { Executor } from '../../../src/daemon/adapters/executor.ts';
import { PreflightProbe } from '../../../src/daemon/adapters/preflight-probe.ts';
import type { NodeEvent } from '../../../src/daemon/events.ts';
import type { Ports } from '../../../src/daemon/world.ts';
import { OK } from '../../../src/resources/agent.ts';
import { founded, group } from '../../cluster/a-cluster.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';
import { aNode, TIMEOUTS } from '../a-node.ts';

it.each([
  ['disk', 'DISK_SLOW'],
  ['application', 'MONITOR_TIMED_OUT'],
])('a silent %s makes the node ineligible with %s, until it answers', async (silent, code) => {
  const clock = new VirtualClock();
  const events: NodeEvent[] = [];
  const pause = Promise.withResolvers<typeof OK>();
  const agents = new Map(
    group(founded).definition.resources.map(({ type }) => [
      type,
      { preflight: async () => (type === silent ? await pause.promise : OK) },
    ]),
  );
  const node = aNode({ replica: { state: founded }, groups: { owned: () => undefined } });
  const post = (event: NodeEvent) => events.push(event);
  const executor = { busy: () => false, killLeftovers: () => {} } as unknown as Executor;
  const ports = { clock, node, agents, post, dataRecords: () => undefined };
  const probe = new PreflightProbe(ports as unknown as Ports, executor);
  const checking = probe.check('web');
  await clock.advance(5 * TIMEOUTS.preflightIntervalMs);
  await checking;
  pause.resolve(OK);
  await probe.check('web');
  expect(events).toMatchObject([{ code }, { code: null }]);
});
