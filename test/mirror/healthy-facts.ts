/** What the kernel of an owner shows while both legs work and nothing is written. */
import type { LinkFacts, StackFacts } from '../../src/mirror/port.ts';

export const STACK: StackFacts = {
  table: 'paired',
  isSuspended: false,
  uncopiedBytes: 0,
  hasOwnLegFailed: false,
  hasOtherLegFailed: false,
  guard: 'on',
  top: 'tracking',
  isPaused: false,
  isOpen: true,
  writes: 0,
};
export const LINK: LinkFacts = {
  pairing: 1,
  isOpen: true,
  inFlight: 0,
  finished: 0,
  unansweredMs: 0,
};
