import { expect, it } from 'vitest';
import { chooseInterconnect } from '../../src/mirror/interconnect-choice.ts';

const ALL = ['red', 'blue', 'green'];

it.each([
  ['the first name without a preference', ALL, null, null, 'blue'],
  ['the preferred one', ALL, 'red', null, 'red'],
  ['another one while the preferred one is not heard', ['green', 'blue'], 'red', null, 'blue'],
  ['the next one after a suspect', ALL, 'red', 'red', 'blue'],
  ['the third one after two have failed', ALL, 'red', 'blue', 'green'],
  ['the preferred one again after the last', ALL, 'red', 'green', 'red'],
  ['the best one if the suspect is no longer heard', ['green', 'red'], 'red', 'blue', 'red'],
  ['a suspect if nothing else is heard', ['red'], null, 'red', 'red'],
  ['nothing if nothing is heard', [], 'red', null, null],
])('a link takes %s', (_, heard, preferred, suspect, expected) => {
  expect(chooseInterconnect({ heard, preferred, suspect })).toBe(expected);
});
