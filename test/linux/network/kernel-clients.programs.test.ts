/** Tickles and holds, with real kernels' stacks, a router and stateful firewalls. */
import { fileURLToPath } from 'node:url';
import { reportsOf, testEach } from '../../resources/support/namespaced.ts';

const RUNNER = fileURLToPath(new URL('kernel-clients-runner.ts', import.meta.url));

testEach(await reportsOf(RUNNER, [], 400_000));
