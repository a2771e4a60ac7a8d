/** The long lease of a restart or a disarm. Reference: src/README.md, "Restart and disarm". */
import type { Mutant } from './mutant.ts';

const log = 'test/cluster/apply-extension.test.ts';
const steps = 'test/lease/owner-extension.test.ts';
const owner = 'test/daemon/owner/extension.test.ts';

export const EXTENSION: readonly Mutant[] = [
  {
    name: 'extension-replaced',
    file: 'src/cluster/apply-extension.ts',
    find: 'if (extensionOfNode(state, node) !== null)',
    replace: 'if (false)',
    breaks: 'P4: a late request does not shorten the extension that the owner uses.',
    caughtBy: { file: log, test: 'that would replace another one' },
  },
  {
    name: 'late-end-ends-the-next-extension',
    file: 'src/cluster/apply-extension.ts',
    find: 'if (extensionOfNode(state, node)?.id !== id) return',
    replace: 'if (extensionOfNode(state, node) === null) return',
    breaks: 'P4: an end counts only for the extension that it names.',
    caughtBy: { file: log, test: 'after a late end of another extension' },
  },
  {
    name: 'expiry-arms-with-force',
    file: 'src/planner/extension.ts',
    find: "kind: 'arm', expiredByMs,",
    replace: "kind: 'vouch', nodes: Object.keys(state.members), groups: [],",
    breaks: 'P4: no wall clock ends an extension.',
    caughtBy: { file: 'test/planner/extension.test.ts', test: 'arms an expired disarm' },
  },
  {
    name: 'extension-counted-from-the-commit',
    file: 'src/lease/owner-extension.ts',
    find: 'downByMs: state.downByMs }',
    replace: 'downByMs: now + committed.forMs }',
    breaks: 'P4: the owner counts from its request, before each other node.',
    caughtBy: { file: steps, test: 'counts from its request' },
  },
  {
    name: 'extension-of-another-request-used',
    file: 'src/lease/owner-extension.ts',
    find: 'if (committed.id !== state.id) return this.giveUp();',
    replace: '',
    breaks: 'P4: the owner uses only the extension for which it has asked.',
    caughtBy: { file: steps, test: 'that an earlier request got' },
  },
  {
    name: 'extension-expires-without-drift',
    file: 'src/daemon/peers/extension-expiry.ts',
    find: '(1 + 2 * this.node.config.timeouts.clockDrift)',
    replace: '1',
    breaks: 'P4: the other nodes add the drift of both clocks to an extension.',
    caughtBy: { file: 'test/daemon/peers/extension-expiry.test.ts', test: 'drift of both clocks' },
  },
  {
    name: 'any-fit-node-ends-an-extension',
    file: 'src/daemon/peers/extension-expiry.ts',
    find: 'holderOf(known) !== node',
    replace: 'holderOf(known) === null',
    breaks: "P4: only the owner's machine can show that it holds nothing of the group.",
    caughtBy: { file: 'test/daemon/peers/extension-expiry.test.ts', test: 'if it is another node' },
  },
  {
    name: 'restart-on-an-ending-extension',
    file: 'src/daemon/owner/owned-group.ts',
    find: ' && lease.isSettled && hasTime',
    replace: ' && hasTime',
    breaks: 'A daemon leaves a group running only while its guardian keeps the long deadline.',
    caughtBy: { file: owner, test: 'a disarm that it is giving up' },
  },
];
