/** A floating address whose group has lost its lease, with the real packet filter and a real neighbour. */
import { fileURLToPath } from 'node:url';
import { reportsOf, testEach } from '../support/namespaced.ts';

const RUNNER = fileURLToPath(new URL('../support/suspended-address-runner.ts', import.meta.url));

testEach(await reportsOf(RUNNER, [], 120_000));
