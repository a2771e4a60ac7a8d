/**
 * Bugs that the loop has found, and that are not fixed yet. When one is fixed, its case fails until `knownBug` goes.
 */
import { type Case, schedule } from './case.ts';
import { WITH_POSTGRESQL } from './hiccups.ts';

export const KNOWN_BUGS: readonly Case[] = [
  {
    name: 'hung-guardian',
    about:
      'a standby whose guardian hangs gets the group, and waits for ever beside a healthy node',
    site: WITH_POSTGRESQL,
    tier: 'long',
    // The other standby is out of the choice only for the moment of the failover.
    play: schedule(
      'guardian-hang standby stays; standby other for 5000; after 3000 power-loss owner for 2000',
    ),
    recoveryLimitMs: 60_000,
    knownBug: /^recovery: while one fault stays/,
  },
];
