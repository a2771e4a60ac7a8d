/** A database starts during the short wait, and its addresses do not. */
import { expect, it } from 'vitest';
import type { ResourceDefinition } from '../../src/cluster/definition.ts';
import { GroupResources } from '../../src/owner/group-resources.ts';
import { acts, changed, done, playUntil, RESOURCES, resource, states } from './a-run.ts';

const WAIT_ENDS_MS = 500;
const ON_A_MAC = changed(RESOURCES, 'ledger', { type: 'postgresql' });
const DATABASE = changed(ON_A_MAC, 'ip', { needs: [] }).filter(({ name }) => name !== 'mac');

/** Plays all that the wait allows, except the end of the start of `ledger`. */
function waiting(
  resources: readonly ResourceDefinition[] = DATABASE,
  { allowsEarlyStart = true, hasLease = true } = {},
) {
  const run = new GroupResources({
    group: 'g',
    epoch: 7,
    node: 'node1',
    incarnation: 1,
    resources,
    visibleFromMs: WAIT_ENDS_MS,
    allowsEarlyStart,
    restarts: { count: 1, windowMs: 1_000 },
    killTimeoutMs: 1_000,
  });
  const first = [
    ...run.step({ kind: 'begin' }, 0),
    ...(hasLease ? run.step({ kind: 'lease', state: 'serve' }, 0) : []),
  ];
  playUntil(run, first, 'start ledger');
  return run;
}

it('the database starts behind its mount, and awaits the addresses until the wait is over', () => {
  const run = waiting([...DATABASE, resource('shop', 'application', ['ledger'])]);
  expect(states(run)).toMatchObject({
    data: 'started',
    ip: 'prepared',
    ledger: 'starting',
    shop: 'prepared',
  });
  expect(acts(run.step({ kind: 'deadline' }, WAIT_ENDS_MS))).toEqual(['start ip']);
  expect(run.run.awaitsAddresses('ledger')).toBe(true);
  expect(acts(done(run, 'start', 'ip', WAIT_ENDS_MS))).toEqual([]);
  expect(run.run.awaitsAddresses('ledger')).toBe(false);
  expect(acts(done(run, 'start', 'ledger', WAIT_ENDS_MS))).toEqual(['start shop']);
});

const needing = (need: ResourceDefinition) => [
  need,
  ...changed(DATABASE, 'ledger', { needs: ['data', 'ip', need.name] }),
];

it.each([
  ['is no database', () => waiting(changed(DATABASE, 'ledger', { type: 'application' }))],
  ['has its address on a virtual MAC', () => waiting(ON_A_MAC)],
  ['has no lease', () => waiting(DATABASE, { hasLease: false })],
  ['waits for a whole lease', () => waiting(DATABASE, { allowsEarlyStart: false })],
  ['needs a route', () => waiting(needing(resource('way', 'route', ['ip'])))],
  ['needs an application', () => waiting(needing(resource('keys', 'application', ['data'])))],
  ['needs a power fence', () => waiting(needing(resource('power', 'power-fence', [])))],
])('an application that %s does not start early', (_, begin) => {
  expect(states(begin())).toMatchObject({ ledger: 'prepared' });
});

it('a lapse freezes an early start', () => {
  const run = waiting();
  const effects = run.step({ kind: 'lease', state: 'suspend', isDiskFenced: true }, 100);
  expect(effects).toContainEqual({ kind: 'hold-action', resource: 'ledger', isHeld: true });
  expect(run.run.silent).toBe(true);
  expect(acts(run.step({ kind: 'deadline' }, WAIT_ENDS_MS))).toEqual([]);
});

it('a stop interrupts an early start, whose addresses will never come', () => {
  expect(acts(waiting().step({ kind: 'stop' }, 100))).toContain('stop ledger');
});
