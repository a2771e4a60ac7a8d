/** The bounds of each search. A pairing has hundreds of worlds, and most faults lead to another pairing. */
import type { Scope } from './explorer.ts';
import { FAULTS } from './moves.ts';

export const QUIET: Scope = {
  start: 'paired',
  writes: 0,
  generations: 0,
  assigns: 0,
  images: 0,
  faults: 0,
  kinds: FAULTS,
};

export const FIRST_PAIRING: Scope = { ...QUIET, start: 'created' };

export const OLD_IMAGE: Scope = {
  ...QUIET,
  writes: 1,
  generations: 1,
  images: 1,
  faults: 1,
  kinds: ['restore'],
};

export const SMALL_SCOPES: Readonly<Record<string, Scope>> = {
  'the first pairing, with two commits': { ...FIRST_PAIRING, writes: 2 },
  'a wrong suspicion, with a commit and a generation': {
    ...QUIET,
    writes: 1,
    generations: 1,
    assigns: 1,
  },
  'two wrong suspicions, with a commit': { ...QUIET, writes: 1, assigns: 2 },
  'any fault, with a commit': { ...QUIET, writes: 1, faults: 1 },
  'the death of a daemon during the first pairing': {
    ...FIRST_PAIRING,
    faults: 1,
    kinds: ['daemon'],
  },
  'an image of any moment, with a commit and a generation': OLD_IMAGE,
};

export const LARGE_SCOPES: Readonly<Record<string, Scope>> = {
  'any fault during the first pairing, with a commit': { ...FIRST_PAIRING, writes: 1, faults: 1 },
  'any two faults': { ...QUIET, faults: 2 },
};
