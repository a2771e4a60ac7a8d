/**
 * Plays the daemon that is about to die: starts a guardian, registers it with the message in its argument,
 * prints the guardian's pid once that is acknowledged, and waits.
 */
import { assertDefined } from '../../../../src/lib/assert.ts';
import { GuardianProcess } from './guardian-process.ts';

const guardian = await GuardianProcess.start();
guardian.grant(JSON.parse(assertDefined(process.argv[2], 'a message')));
await guardian.registered(1);
process.stdout.write(`${guardian.pid}\n`);
setInterval(() => {}, 60_000);
