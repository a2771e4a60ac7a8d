/** A preflight check that gets no answer names its cause. */
import { describe, expect, it } from 'vitest';
import type { NodeEvent } from '../../../../src/daemon/events.ts';
import type { Executor } from '../../../../src/daemon/owner/io/executor.ts';
import { Leftovers } from '../../../../src/daemon/owner/io/leftovers.ts';
import { PreflightProbe } from '../../../../src/daemon/owner/io/preflight-probe.ts';
import type { Ports } from '../../../../src/daemon/world.ts';
import { OK, type Outcome } from '../../../../src/resources/agent.ts';
import { failed } from '../../../../src/resources/outcome.ts';
import { founded, group, resource } from '../../../cluster/a-cluster.ts';
import { VirtualClock } from '../../../tools/simulation/virtual-clock.ts';
import { aNode, TIMEOUTS } from '../../a-node.ts';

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
  const probe = new PreflightProbe(
    ports as unknown as Ports,
    executor,
    new Leftovers(ports as unknown as Ports),
  );
  const checking = probe.check('web');
  await clock.advance(5 * TIMEOUTS.preflightIntervalMs);
  await checking;
  pause.resolve(OK);
  await probe.check('web');
  expect(events).toMatchObject([{ code }, { code: null }]);
});

it('a standby checks the definition that it would start, and not that of an open edit', async () => {
  const web = group(founded);
  const typo = resource('typo', 'steps');
  const definition = { ...web.definition, resources: [...web.definition.resources, typo] };
  const edit = { former: [], proven: web.definition, rollsBack: true, failure: null } as const;
  const node = aNode({
    replica: { state: { ...founded, groups: { web: { ...web, definition, edit } } } },
  });
  const agents = new Map(
    web.definition.resources.map(({ type }) => [type, { preflight: async () => OK }]),
  );
  const events: NodeEvent[] = [];
  const post = (event: NodeEvent) => events.push(event);
  const ports = {
    clock: new VirtualClock(),
    node,
    agents,
    post,
    dataRecords: () => undefined,
  } as unknown as Ports;
  const executor = { busy: () => false } as unknown as Executor;
  await new PreflightProbe(ports, executor, new Leftovers(ports)).check('web');
  expect(events).toEqual([{ kind: 'preflight-checked', group: 'web', code: null }]);
});

describe('a standby of a group with an optional resource', () => {
  function standby(answer: () => Promise<Outcome>) {
    const clock = new VirtualClock();
    const events: NodeEvent[] = [];
    const { definition } = group(founded);
    const mailer = { ...resource('mailer', 'steps'), critical: false } as const;
    const resources = [...definition.resources, mailer];
    const groups = { web: { ...group(founded), definition: { ...definition, resources } } };
    const agents = new Map(
      resources.map(({ type }) => [
        type,
        { preflight: type === 'steps' ? answer : async () => OK },
      ]),
    );
    const node = aNode({ replica: { state: { ...founded, groups } } });
    const post = (event: NodeEvent) => events.push(event);
    const ports = { clock, node, agents, post, dataRecords: () => undefined } as unknown as Ports;
    const leftovers = new Leftovers(ports);
    const probe = new PreflightProbe(
      ports,
      { busy: () => false } as unknown as Executor,
      leftovers,
    );
    return { clock, events, leftovers, probe };
  }

  it('does not wait for an agent that hangs', async () => {
    const { probe, events } = standby(() => new Promise(() => {}));
    await probe.check('web');
    expect(events).toMatchObject([{ code: null }]);
  });

  it('only warns of what that resource lacks', async () => {
    const { probe, events } = standby(async () => failed('USER_UNKNOWN', 'mail'));
    await probe.check('web');
    await probe.check('web');
    expect(events.at(-1)).toMatchObject({ code: null, warning: 'USER_UNKNOWN' });
  });

  it('reports an instance that is left, until it is gone', async () => {
    let outcome = failed('RESOURCE_HELD', 'it still runs');
    const { clock, probe, events, leftovers } = standby(async () => outcome);
    await probe.check('web');
    await clock.advance(20_000);
    expect([events, leftovers.list()]).toMatchObject([
      [{ code: null }],
      [{ group: 'web', resource: 'mailer' }],
    ]);
    outcome = OK;
    await clock.advance(5_000);
    expect(leftovers.list()).toEqual([]);
  });
});
