/** The reader of the manual's first steps, and that it does not take a different scenario for the same. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { normalised, stepsIn, withSteps } from './support/transcript.ts';

const PAGE = readFileSync(
  new URL('../../../docs/install/try-with-docker.md', import.meta.url),
  'utf8',
);

const TOLD = [
  '#14  Epoch 3 was given to node1 by failover. The leader, node3, had heard nothing from node2.',
  '     Silence: 2.1 s on lan-a, 2.1 s on lan-b.',
  '#17  node1 began to answer clients. Phases: detect 2.1 s, fence 14 ms.',
];

test('the page has the steps of a newcomer: build, move, kill, why, join', () => {
  const commands = stepsIn(PAGE).map(({ command }) => command);
  for (const word of ['up --build', 'status', 'move', 'kill', 'why', 'invite', 'down']) {
    expect(commands.join('\n')).toContain(word);
  }
  expect(withSteps(PAGE, stepsIn(PAGE))).toBe(PAGE);
});

test('other times, places in the log and leaders are the same story', () => {
  const other = TOLD.map((line) =>
    line
      .replaceAll('2.1 s', '980 ms')
      .replace('#14', '#212')
      .replace('leader, node3', 'leader, node1'),
  );
  expect(normalised(other)).toBe(normalised(TOLD));
});

test('the version is left out of the comparison and of the page, but an address is not', () => {
  const member = (version: string) => [`node2  alive  online  voter  0  ${version}  2/2 up`];
  expect(normalised(member('1.12.3'))).toBe(normalised(member('x.y.z')));
  const updated = withSteps(PAGE, [{ command: 'holdfast members', output: member('1.12.3') }]);
  expect(stepsIn(updated)[0]?.output).toEqual(member('x.y.z'));
  expect(normalised(['web  10.77.3.100  online'])).toContain('10.77.3.100');
});

test('control: another owner, and a phase that was not measured, are another story', () => {
  const owner = TOLD.map((line) => line.replace('node1', 'node3'));
  expect(normalised(owner)).not.toBe(normalised(TOLD));
  const phase = TOLD.map((line) => line.replace('fence 14 ms', ''));
  expect(normalised(phase)).not.toBe(normalised(TOLD));
});
