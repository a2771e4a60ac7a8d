import { expect, it } from 'vitest';
import { beginningOf, shortened } from '../../src/lib/shortened.ts';

it('a message that fits stays whole', () => {
  expect(shortened('disk full', 9)).toBe('disk full');
});

it('a longer message keeps its cause and its remedy, and shows the gap', () => {
  expect(shortened(`Bad file${'.'.repeat(100)}use --fix`, 25)).toBe('Bad file. [...] use --fix');
});

it('keeps only the beginning for a very small field', () => {
  expect([beginningOf('short', 8), beginningOf('far too long', 8)]).toEqual(['short', 'far t...']);
});

it('a cut leaves no half of a character', () => {
  const faces = '😀'.repeat(20);
  expect([shortened(faces, 13), beginningOf(faces, 8)].map((cut) => cut.isWellFormed())).toEqual([
    true,
    true,
  ]);
});
