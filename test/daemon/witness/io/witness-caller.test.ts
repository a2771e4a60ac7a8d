/** Each command to the witness gets exactly one answer, even from a store that fails or hangs. */
import { expect, it } from 'vitest';
import type { NodeEvent } from '../../../../src/daemon/events.ts';
import { recordText } from '../../../../src/daemon/witness/io/record-text.ts';
import { WitnessCaller } from '../../../../src/daemon/witness/io/witness-caller.ts';
import type { Roster, WitnessStore } from '../../../../src/daemon/witness/store.ts';
import type { Ports } from '../../../../src/daemon/world.ts';
import { HoldfastError } from '../../../../src/lib/error.ts';
import { firstRecord } from '../../../../src/raft/witness/record.ts';
import { founded } from '../../../cluster/a-cluster.ts';
import { VirtualTime } from '../../../mesh/memory/virtual-time.ts';
import { aNode, TIMEOUTS } from '../../a-node.ts';

const RECORD = firstRecord('g1', { peerId: 'peer-1', term: 1 });
const SWAP = { kind: 'swap', expected: null, next: RECORD } as const;
const READ = { kind: 'read' } as const;

/** It uses the store at `first`. Each store is blank, unless `store` says otherwise. */
function aCaller(store: Partial<WitnessStore> = {}, node = aNode()) {
  const clock = new VirtualTime();
  const events: NodeEvent[] = [];
  const closed: string[] = [];
  const rosters: (() => Roster)[] = [];
  const openWitness: Ports['openWitness'] = async (address, roster) => {
    if (address === 'missing') throw new HoldfastError('WITNESS_UNSUPPORTED', { detail: 'NVMe' });
    rosters.push(roster);
    const close = async () => void closed.push(address);
    return { read: async () => '', swap: async () => true, close, ...store };
  };
  const post = (event: NodeEvent) => events.push(event);
  const caller = new WitnessCaller({ clock, node, openWitness, post } as unknown as Ports);
  caller.use('first');
  const answers = () => events.map((event) => ('answer' in event ? event.answer : null));
  return { caller, clock, answers, closed, rosters };
}

it('a swap counts only if the store has confirmed it', async () => {
  let text = '';
  const { caller, answers } = aCaller({
    read: async () => text,
    swap: async ({ expected, next }) => {
      if (expected !== text) return false;
      text = next;
      return true;
    },
  });
  for (const command of [SWAP, SWAP, READ]) await caller.ask(command);
  expect(text).toBe(recordText(RECORD));
  expect(answers()).toEqual([
    { kind: 'swapped' },
    { kind: 'miscompared' },
    { kind: 'read', record: RECORD },
  ]);
});

it('a store that hangs fails at the deadline, and its late answer is dropped', async () => {
  const called = Promise.withResolvers<AbortSignal>();
  const late = Promise.withResolvers<boolean>();
  const { caller, clock, answers } = aCaller({
    swap: (_, signal) => {
      called.resolve(signal);
      return late.promise;
    },
  });
  const asked = caller.ask(SWAP);
  const signal = await called.promise;
  clock.advance(TIMEOUTS.checkQuorumMs);
  await asked;
  expect(signal.aborted).toBe(true);
  late.resolve(true);
  await caller.ask(READ);
  expect(answers()).toMatchObject([{ code: 'WITNESS_UNREACHABLE' }, { kind: 'read' }]);
});

it.each([
  ['a text that is no record', async () => 'LABELONE', 'WITNESS_FOREIGN'],
  ['an error of the system', () => Promise.reject(new Error('EIO')), 'WITNESS_UNREACHABLE'],
  [
    'an error with the code of another module',
    () => Promise.reject(new HoldfastError('DISK_FENCED')),
    'WITNESS_UNREACHABLE',
  ],
])('%s is a failure, and never a blank store', async (_, read, code) => {
  const { caller, answers } = aCaller({ read });
  await caller.ask(READ);
  expect(answers()).toMatchObject([{ kind: 'failed', code }]);
});

it('a change closes the old store, and each command reports a new one that did not open', async () => {
  const { caller, answers, closed } = aCaller();
  caller.use('missing');
  await caller.ask(READ);
  await caller.ask(SWAP);
  const failure = { kind: 'failed', code: 'WITNESS_UNSUPPORTED', detail: 'NVMe' };
  expect([closed, answers()]).toEqual([['first'], [failure, failure]]);
});

it('a trial closes only its own store, and tells the driver nothing', async () => {
  const { caller, answers, closed } = aCaller();
  expect(await caller.tryOut('second')).toEqual({ kind: 'read', record: null });
  expect([closed, answers()]).toEqual([['second'], []]);
});

it.each([
  ['a leader that has applied its term must', 'leader', 1, false, true],
  ['a leader with an older replica need not', 'leader', 0, false, false],
  ['a leader whose witness votes need not', 'leader', 1, true, false],
  ['a follower need not', 'follower', 1, false, false],
] as const)('the members of %s match those at the witness', (...row) => {
  const [, role, appliedTerm, isVoter, mustMatch] = row;
  const replica = { state: founded, appliedIndex: 9, appliedTerm };
  const { rosters } = aCaller({}, aNode({ raft: { role }, replica, witness: { isVoter } }));
  expect(rosters[0]?.()).toEqual({ index: 9, peerIds: ['peer-1', 'peer-2', 'peer-3'], mustMatch });
});
