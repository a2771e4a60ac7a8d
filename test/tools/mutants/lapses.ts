/** The rules between a soft expiry and its end. The simulation does not reach them, so unit tests hunt these. */
import type { Mutant } from './mutant.ts';

const owner = 'test/daemon/owner/owned-group.test.ts';
const run = 'test/resources/run/group-run.test.ts';

export const LAPSES: readonly Mutant[] = [
  {
    name: 'grant-from-before-the-grace',
    file: 'src/lease/node-lease.ts',
    find: 'this.nextRequestMs = now;\n        this.uncover(event.epoch);',
    replace: 'this.nextRequestMs = now;',
    breaks: 'P5: only a grant that the guardian got after the freeze thaws an application.',
    caughtBy: { file: owner, test: 'before the grace thaws nothing' },
  },
  {
    name: 'stop-thaws-in-the-grace',
    file: 'src/resources/run/run-slots.ts',
    find: "slot.class === 'application' && ['suspending', 'suspended']",
    replace: "slot.class === 'disk' && ['suspending', 'suspended']",
    breaks: 'P5: an orderly stop thaws no application without a lease.',
    caughtBy: { file: run, test: 'thaws no application for a stop' },
  },
  {
    name: 'stop-ignores-the-lease',
    file: 'src/resources/run/group-run.ts',
    find: "return this.runs || this.phase === 'stopping';",
    replace: 'return this.runs;',
    breaks: 'P4: the soft expiry removes the addresses of a group that is stopping.',
    caughtBy: { file: run, test: 'takes the addresses away during a slow stop' },
  },
  {
    name: 'thaw-before-the-addresses',
    file: 'src/resources/run/group-run.ts',
    find: ' && this.slots.hasItsAddresses(slot)',
    replace: '',
    breaks: 'A renewal puts the addresses back before it thaws an application.',
    caughtBy: { file: run, test: 'undoes both when it is renewed' },
  },
  {
    name: 'extension-without-a-filter',
    file: 'src/lease/node-lease.ts',
    find: 'this.requests.size > 0',
    replace: 'this.requests.size < 0',
    breaks: 'P4: an extension rebuilds a flushed packet filter, even without grants.',
    caughtBy: { file: 'test/lease/node-lease.test.ts', test: 'keeps renewing the packet filter' },
  },
];
