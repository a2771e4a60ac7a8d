/** `online` sets the mode and nothing else. */
import { expect, it } from 'vitest';
import { applyAll, refusal, serving } from './a-cluster.ts';

const by = 'op';
const web = { kind: 'group', group: 'web' } as const;
const n2 = { kind: 'node', node: 'n2' } as const;
const online = (subject: typeof web | typeof n2) =>
  ({ kind: 'set-mode', subject, mode: 'online', by }) as const;
const reboot = (step: 'queued' | 'draining' | 'cancelled') =>
  ({ kind: 'reboot', node: 'n2', step, bootId: '', detail: '' }) as const;
const current = applyAll(
  serving,
  { kind: 'takeover-failed', group: 'web', expectedEpoch: 1, node: 'n1', code: 'X', detail: '' },
  reboot('queued'),
);

it('online keeps failures and a queued reboot', () => {
  expect(applyAll(current, online(web), online(n2))).toEqual(current);
});

it('a node that drains for its reboot comes back only if the reboot is cancelled', () => {
  const draining = applyAll(current, reboot('draining'));
  expect(refusal(draining, online(n2))).toBe('REBOOT_UNDER_WAY');
  expect(applyAll(draining, reboot('cancelled')).members['n2']).toMatchObject({
    mode: 'online',
    lastReboot: { end: 'cancelled' },
  });
});
