/** What a unit's state proves, and what its drop-in checks. `systemd.programs.test.ts` shows both with systemd. */
import { expect, it } from 'vitest';
import { dropInText } from '../../../src/resources/programs/systemd/drop-in.ts';
import { hasEnded, parseState } from '../../../src/resources/programs/systemd/unit-state.ts';
import { contextOf, resource } from '../support/definitions.ts';

it.each([
  ['a failed unit', true, 'ActiveState=failed Result=signal'],
  ['a clean exit', true, 'ActiveState=activating SubState=auto-restart Result=success'],
  ['a crash that has left processes', true, 'ActiveState=deactivating Result=signal'],
  ['a stopped unit', false, 'ActiveState=inactive Result=success'],
  ['a slow stop', false, 'ActiveState=deactivating Result=success Job=7'],
  ['a restart whose stop has failed', false, 'ActiveState=failed Result=exit-code Job=7'],
  ['a start', false, 'ActiveState=activating SubState=start Result=success Job=7'],
])('%s is proof of an end: %s', (_, isProof, shown) => {
  expect(hasEnded(parseState(shown.replaceAll(' ', '\n')))).toBe(isProof);
});

it('a unit checks the lease and the file systems that it needs before each start', () => {
  const resources = [
    resource('filesystem', { directory: '/srv/$a 5%' }, { name: 'data' }),
    resource('filesystem', { directory: '/srv/other' }, { name: 'other' }),
    resource('bind', {}, { name: 'bind', needs: ['data'] }),
  ];
  const unit = { ...resource('systemd', {}, { needs: ['bind'] }), parameters: { unit: 'db' } };
  const text = dropInText({ ...contextOf({ resources }), ...unit }, parseState(''), '/run/mark');
  expect(text.match(/^(Condition|ExecStartPre).*/gm)).toEqual([
    'ConditionPathExists=!/run/mark',
    'ExecStartPre=+sync -f "/srv/$$a 5%%"',
  ]);
  expect(text).toContain('\nWatchdogSec=0\n');
});

it('systemd leaves a unit with storage the time of a pause for its stop', () => {
  const unit = { ...resource('systemd', {}, { stopTimeoutMs: 1_000 }), parameters: { unit: 'db' } };
  const limits = [[], [resource('disk', {})]].map(
    (resources) =>
      dropInText({ ...contextOf({ resources }), ...unit }, parseState(''), '').match(
        /TimeoutStopSec=(.*)/,
      )?.[1],
  );
  expect(limits).toEqual(['6000ms', '66000ms']);
});
