/** Which of two servers goes on with the witness: src/daemon/witness/witness-precedence.ts. */
import type { SystemMutant } from './system-mutant.ts';

const precedence = 'src/daemon/witness/witness-precedence.ts';
const hunted = { scenario: 'dead cards', within: 24 } as const;

export const WITNESS: readonly SystemMutant[] = [
  {
    name: 'a-deaf-server-takes-the-witness',
    file: precedence,
    find: "this.defers(now) ? 'defer' : 'ask'",
    replace: "'ask'",
    breaks: 'P6: a server that is cut off and cannot serve leaves the witness to the other one',
    ...hunted,
  },
  {
    name: 'a-deaf-leader-trusts-an-old-check',
    file: precedence,
    find: 'atMs >= separation.checkedFromMs',
    replace: 'atMs >= Math.min(0, separation.checkedFromMs)',
    breaks: 'P6: a leader that serves nothing needs a check of its eligibility from after the cut',
    ...hunted,
  },
  {
    name: 'a-deaf-owner-has-its-failure-signed',
    file: precedence,
    find: "goesOn ? 'ask' : 'keep-leases'",
    replace: "'ask'",
    breaks: 'P6: an owner that is cut off and cannot serve has nothing signed',
    ...hunted,
  },
  {
    name: 'a-deaf-owner-waits-for-the-heartbeats',
    file: precedence,
    find: '!isSilent && ',
    replace: '(!isSilent || now > 0) && ',
    breaks: 'P6: an owner without its link has nothing signed, also before it misses a heartbeat',
    ...hunted,
  },
];
