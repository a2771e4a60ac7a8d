/** The bounds of each search. Each further write or fault multiplies the worlds by ten or more. */
import type { Scope } from './explorer.ts';
import { FAULTS } from './moves.ts';

export const QUIET: Scope = {
  start: 'paired',
  writes: 0,
  marks: 0,
  assigns: 0,
  images: 0,
  faults: 0,
  kinds: FAULTS,
};

/** The eras have begun again, and the images have a later era than the mark. */
export const OLD_IMAGE: Scope = { ...QUIET, start: 'formatted', faults: 1, kinds: ['restore'] };

export const SMALL_SCOPES: Readonly<Record<string, Scope>> = {
  'the first copy, with a write': { ...QUIET, start: 'created', writes: 1 },
  'a power loss after a checkpoint of the first copy': {
    ...QUIET,
    start: 'created',
    marks: 1,
    faults: 1,
    kinds: ['power'],
  },
  'a wrong suspicion, with a write and a mark': { ...QUIET, writes: 1, marks: 1, assigns: 1 },
  'two wrong suspicions': { ...QUIET, assigns: 2 },
  'any fault, with a write': { ...QUIET, writes: 1, faults: 1 },
  'any fault and a wrong suspicion': { ...QUIET, assigns: 1, faults: 1 },
  'two power losses, with a write': { ...QUIET, writes: 1, faults: 2, kinds: ['power'] },
  'an image of any moment, with a write and a mark': {
    ...QUIET,
    writes: 1,
    marks: 1,
    images: 1,
    faults: 1,
    kinds: ['restore'],
  },
  'an image from before the eras began again, and a takeover': { ...OLD_IMAGE, assigns: 1 },
  'a takeover at any moment after an upgrade from feature level 2': {
    ...QUIET,
    start: 'upgraded',
    writes: 1,
    assigns: 1,
  },
};

export const LARGE_SCOPES: Readonly<Record<string, Scope>> = {
  'two power losses and a takeover, with a write': {
    ...QUIET,
    writes: 1,
    assigns: 1,
    faults: 2,
    kinds: ['power'],
  },
  'any fault and a takeover, with a write': { ...QUIET, writes: 1, assigns: 1, faults: 1 },
  'an image of any moment of a takeover, with a write': {
    ...QUIET,
    writes: 1,
    assigns: 1,
    images: 1,
    faults: 1,
    kinds: ['restore'],
  },
  'any two faults': { ...QUIET, faults: 2 },
  'a stuck daemon beside a dead link or a failing disk, with a write': {
    ...QUIET,
    writes: 1,
    faults: 2,
    kinds: ['stuck', 'link', 'disk', 'dead-disk'],
  },
  'two faults of the power, the link or a disk, with a write': {
    ...QUIET,
    writes: 1,
    faults: 2,
    kinds: ['power', 'link', 'disk'],
  },
  'any fault during the first copy': { ...QUIET, start: 'created', marks: 1, faults: 1 },
  'a power loss during the first copy, with a write and a checkpoint': {
    ...QUIET,
    start: 'created',
    writes: 1,
    marks: 1,
    faults: 1,
    kinds: ['power'],
  },
};
