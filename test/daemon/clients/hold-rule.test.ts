import { expect, it } from 'vitest';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import {
  addressesToHold,
  LOGIN_MS,
  leadMsOf,
  portsInRestart,
  servesOthers,
} from '../../../src/daemon/clients/hold-rule.ts';
import type { GroupContext } from '../../../src/daemon/effects.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { ActionVerb, RunPhase, RunResourceState } from '../../../src/owner/run-types.ts';
import { floatingIpSchema } from '../../../src/resources/network/floating-ip/manifest.ts';
import { groupNamed } from '../a-group.ts';

const USUAL = groupNamed('g', []).resources;
const SECOND = { ...assertDefined(USUAL[2], 'the address'), name: 'second' };

/** `action` is such as `start ip`. */
function held(
  action: string,
  phase: RunPhase,
  {
    resources = [...USUAL, SECOND],
    states = {},
  }: {
    readonly resources?: readonly ResourceDefinition[];
    readonly states?: Readonly<Record<string, RunResourceState>>;
  } = {},
): readonly string[] {
  const [verb, name] = action.split(' ') as [ActionVerb, string];
  const definition = assertDefined(
    resources.find((resource) => resource.name === name),
    name,
  );
  const context = { resources } as GroupContext;
  const slots = resources.map(({ name, type }) => {
    return { name, type, state: states[name] ?? 'started', code: null, unmanaged: false };
  });
  return addressesToHold(
    { kind: 'act', verb, definition, context, timeoutMs: 1 },
    { phase, states: () => slots },
  ).map((address) => address.name);
}

it('an address holds before its own start, and all hold before the stop of an application', () => {
  expect(held('start ip', 'starting')).toEqual(['ip']);
  expect(held('stop app', 'stopping')).toEqual(['ip', 'second']);
});

it('an address on a virtual MAC holds before that MAC starts', () => {
  const mac = { ...SECOND, name: 'mac', type: 'virtual-mac' };
  const resources = [...USUAL, mac, { ...SECOND, parameters: { on: 'mac' } }];
  expect(held('start mac', 'starting', { resources })).toEqual(['second']);
});

it.each<[string, RunPhase]>([
  ['prepare ip', 'starting'],
  ['start app', 'starting'],
  ['stop app', 'starting'],
  ['repair ip', 'serving'],
  ['resume ip', 'serving'],
  ['stop data', 'stopping'],
  ['stop ip', 'stopping'],
  ['kill app', 'stopping'],
  ['kill app', 'killing'],
])('no hold begins before `%s` in the phase %s', (action, phase) => {
  expect(held(action, phase)).toEqual([]);
});

it('a restart in place spares the listeners while another application serves', () => {
  const app = assertDefined(USUAL[3], 'the application');
  const spares = (database: RunResourceState, phase: RunPhase) => {
    const slot = { type: app.type, code: null, unmanaged: false };
    const slots = [
      { ...slot, name: app.name, state: 'started' as const },
      { ...slot, name: 'database', state: database },
    ];
    const context = {} as GroupContext;
    const action = { kind: 'act', verb: 'stop', definition: app, context, timeoutMs: 1 } as const;
    return servesOthers(action, { phase, states: () => slots });
  };
  expect(spares('started', 'starting')).toBe(true);
  expect([spares('stopped', 'starting'), spares('started', 'stopping')]).toEqual([false, false]);
});

it('a hold that spares listeners still covers the ports of the services that restart', () => {
  const services = [
    { name: 'db', type: 'postgresql', parameters: {}, state: 'stopping' },
    { name: 'cache', type: 'redis', parameters: { port: 7_000 }, state: 'starting' },
    { name: 'web', type: 'nginx', parameters: {}, state: 'started' },
  ] as const;
  const resources: readonly ResourceDefinition[] = services.map((service) => ({
    ...SECOND,
    ...service,
  }));
  const slots = services.map((service) => ({ ...service, code: null, unmanaged: false }));
  const context = { resources } as GroupContext;
  const action = { kind: 'act', verb: 'stop', definition: SECOND, context, timeoutMs: 1 } as const;
  expect(portsInRestart(action, { phase: 'starting', states: () => slots })).toEqual([
    5_432, 7_000,
  ]);
});

it('a suspended address holds too, because the lease may return during the stop', () => {
  expect(held('stop app', 'stopping', { states: { ip: 'suspended' } })).toEqual(['ip', 'second']);
});

it('an optional resource makes no client wait', () => {
  const exporter = {
    ...assertDefined(USUAL[3], 'the application'),
    name: 'exporter',
    critical: false,
  } as const;
  expect(held('stop exporter', 'stopping', { resources: [...USUAL, exporter] })).toEqual([]);
});

it('an address without an application holds nothing', () => {
  expect(held('start second', 'starting', { resources: [SECOND] })).toEqual([]);
});

it('`hold-clients` is false, or a duration of at most two minutes', () => {
  const read = (given: unknown) => {
    const result = floatingIpSchema.safeParse({ address: '192.0.2.9/24', 'hold-clients': given });
    return result.success ? result.data['hold-clients'] : result.error.issues[0]?.message;
  };
  expect([false, '2min', '500ms'].map(read)).toEqual([false, 120_000, 500]);
  for (const given of [true, '0s', '121s', 'soon', null])
    expect(read(given)).toBe('expected false, or a duration of at most 2min');
});

it('only the stop of a service waits for the logins that began before the hold', () => {
  const leadMs = (verb: ActionVerb, type: string) =>
    leadMsOf({ verb, definition: { ...SECOND, type } });
  expect(leadMs('stop', 'postgresql')).toBe(LOGIN_MS);
  expect([leadMs('stop', 'application'), leadMs('start', 'floating-ip')]).toEqual([0, 0]);
});
