/** A new daemon adopts the groups that run. Reference: src/README.md, "Restart and disarm". */
import type { Mutant } from './mutant.ts';

const owned = 'src/daemon/owner/owned-group.ts';
const daemon = 'test/daemon/owner/adoption.test.ts';

export const ADOPTION: readonly Mutant[] = [
  {
    name: 'adoption-starts-what-is-down',
    file: 'src/resources/adopt.ts',
    find: 'runs(found) ? await agent.start(definition, context) : found',
    replace: 'await agent.start(definition, context)',
    breaks: 'P3: no application starts again on an adopted mount.',
    caughtBy: { file: 'test/resources/adopt.test.ts', test: 'does not run is not started' },
  },
  {
    name: 'failed-adoption-proves-a-stop',
    file: owned,
    find: "if (this.adoption !== 'failed') this.propose(",
    replace: 'this.propose(',
    breaks: 'P4: after a failed adoption, only the guardian can prove the stop.',
    caughtBy: { file: daemon, test: 'the resource disk does not run' },
  },
  {
    name: 'adoption-outlasts-its-lease',
    file: 'src/daemon/owner/adoption.ts',
    find: "event.state === 'serve' ?",
    replace: "event.state !== 'lost' ?",
    breaks: 'P5: an application that is not adopted cannot freeze, so a lapse ends the group.',
    caughtBy: { file: daemon, test: 'the lease lapses during the adoption' },
  },
  {
    name: 'stop-overtakes-the-adoption',
    file: 'src/daemon/owner/adoption.ts',
    find: "return { kind: 'deadline' };",
    replace: 'return event;',
    breaks: 'P4: an agent stops only a resource that it has adopted.',
    caughtBy: { file: daemon, test: 'an orderly stop waits' },
  },
  {
    name: 'maintenance-excuses-a-lost-mount',
    file: 'src/daemon/owner/adoption.ts',
    find: "unmanaged && classOf({ type }) === 'application'",
    replace: 'unmanaged',
    breaks: 'P2: maintenance excuses only an application that is down.',
    caughtBy: { file: daemon, test: 'a mount is gone, even in maintenance' },
  },
  {
    name: 'handover-withdrawn-after-the-action',
    file: owned,
    find: 'this.effects.unshift(',
    replace: 'this.effects.push(',
    breaks: 'The next daemon inherits no group that an agent was changing.',
    caughtBy: { file: 'test/daemon/owner/extension.test.ts', test: 'loses the handover before' },
  },
  {
    name: 'inherited-teardown-list-forgotten',
    file: 'src/daemon/adapters/guardian-link.ts',
    find: 'this.#inherited.get(group)?.teardown ?? ',
    replace: '',
    breaks: 'P4: the guardian keeps the old teardown list until each resource is adopted.',
    caughtBy: { file: 'test/daemon/adapters/inherited-groups.test.ts', test: 'keeps its secret' },
  },
  {
    name: 'overtaken-guardian-stays',
    file: 'src/lease/guardian/succession.ts',
    find: ' && !isOvertaken()',
    replace: '',
    breaks: 'P4: no group runs beside a daemon that does not know it.',
    caughtBy: { file: 'test/lease/guardian/inheritance.test.ts', test: 'is overtaken' },
  },
  {
    name: 'each-crash-prolongs-the-stay',
    file: 'src/lease/guardian/guardian.ts',
    find: 'latestMs),\n          ...registration,',
    replace: 'latestMs), ...registration, ...(latestMs > 0 && { staysUntilMs: latestMs }),',
    breaks: 'A group runs without a daemon for a bounded time.',
    caughtBy: { file: 'test/lease/guardian/inheritance.test.ts', test: 'do not prolong its stay' },
  },
];
