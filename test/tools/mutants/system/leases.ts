/** Until when an owner may be seen: src/lease and src/daemon. */
import type { SystemMutant } from './system-mutant.ts';

const ledger = 'src/lease/lease-ledger.ts';
const granter = 'src/daemon/lease/lease-granter.ts';
const guardian = 'src/lease/guardian/guardian.ts';
const owned = 'src/daemon/owner/owned-group.ts';

const STOP_IS_NOT_FROZEN = {
  file: 'src/owner/group-run.ts',
  find: "action.is('stopping') && freezesStops",
  replace: "action.is('stopping') && freezesStops && false",
};

export const LEASES: readonly SystemMutant[] = [
  {
    name: 'lease-longer-than-patience',
    file: ledger,
    find: 'return leaseMs * (1 + 2 * clockDrift) + epsilonMs;',
    replace: 'return (leaseMs * (1 + 2 * clockDrift) + epsilonMs) / 2;',
    breaks: 'Ownership and lease: the next owner waits as long as a lease can run',
    scenario: 'leases',
    within: 12,
  },
  {
    name: 'horizon-ignored',
    file: ledger,
    find: 'const latest = Math.max(this.horizonMs ?? now, ...grants);',
    replace: 'const latest = Math.max(now - 60_000, ...grants);',
    breaks: 'Ownership and lease: a new leader reckons with what earlier leaders granted',
    scenario: 'leases',
    within: 12,
  },
  {
    name: 'grant-without-a-quorum',
    file: granter,
    find: "return [{ kind: 'quorum-round', asker: 'leaseGranter', readId }];",
    replace:
      "return this.step({ kind: 'read-index', asker: 'leaseGranter', readId, index: 0 }, now);",
    breaks:
      'Ownership and lease: a lease is granted after a quorum round that began later than the request',
    scenario: 'flushed owners',
    within: 3,
  },
  {
    name: 'stop-runs-beside-the-successor',
    file: 'src/owner/run-slots.ts',
    find: ' && action.facts.isHeldFrozen',
    replace: '',
    also: [STOP_IS_NOT_FROZEN],
    breaks:
      'A lost lease silences: without the fence of a disk, only a stop that is frozen is silent',
    scenario: 'waiting for a successor',
    within: 4,
  },
  {
    name: 'stale-visible-from',
    file: owned,
    find: 'visibleFromMs: now + group.leaseRemainderMs,',
    replace: 'visibleFromMs: now + 0 * group.leaseRemainderMs,',
    breaks:
      'Ownership and lease: the new owner waits for the rest of the old lease before it is seen',
    scenario: 'leases',
    within: 12,
  },
  {
    name: 'predecessors-forgotten-in-an-answer',
    file: ledger,
    find: 'group.unfinished.filter(({ epoch }) => epoch < group.epoch)',
    replace: 'group.unfinished.filter(({ epoch }) => epoch < group.epoch - 2 ** 32)',
    breaks:
      'Ownership and lease: what a new owner is told later is no shorter than what the old lease can last',
    scenario: 'leases',
    within: 12,
  },
  {
    name: 'lease-survives-a-pause',
    file: 'src/detector/detector.ts',
    find: "this.effects.push({ kind: 'paused', byMs: aheadMs });",
    replace: '',
    breaks: 'Ownership and lease: a machine whose clock stood still gives up its leases',
    scenario: 'a-pause-whose-heartbeats-come-in-a-burst.json',
    within: 1,
  },
  {
    name: 'a-burst-hides-a-pause',
    file: 'src/detector/peer-clock.ts',
    find: 'const BURST_MS = 100;',
    replace: 'const BURST_MS = 0;',
    breaks:
      'Ownership and lease: heartbeats that waited outside during a pause are measured against what was before it',
    scenario: 'paused minority',
    within: 10,
  },
  {
    name: 'deposed-by-the-witness-and-serving',
    file: 'src/daemon/witness/witness-link.ts',
    find: 'reply.term > this.node.raft.term;',
    replace: 'reply.term > Infinity;',
    breaks: 'P4: a leader gives up its leases when the witness shows a newer term',
    scenario: 'lone pauses',
    within: 4,
  },
  {
    name: 'grant-counted-for-one-epoch',
    file: granter,
    find: 'this.ledger.granted(group, epoch, receivedMs);',
    replace:
      'this.ledger.granted(group, epoch, group === round.subjects[0]?.[0] ? receivedMs : 0);',
    breaks: 'Ownership and lease: the leader records a grant for each epoch that it covers',
    scenario: 'many epochs',
    within: 40,
  },
  {
    name: 'grace-for-what-is-not-silent',
    file: 'src/daemon/owner/cover.ts',
    find: 'sinceMs + rule.silentWithinMs',
    replace: 'sinceMs + rule.renewedWithinMs.short',
    also: [STOP_IS_NOT_FROZEN],
    breaks: 'Ownership and lease: what is not silent when its lease ends is brought down',
    scenario: 'a-stop-that-outlives-its-lease-without-a-guardian.json',
    within: 1,
  },
  {
    name: 'renewal-without-the-guardian',
    file: 'src/lease/node-lease.ts',
    find: 'this.renew(requestId, grant);',
    replace: 'this.renew(requestId, grant);\nthis.renewed({ requestId, refused }, now);',
    breaks: 'Ownership and lease: no acknowledgement of the guardian, no renewal',
    scenario: 'guardians',
    within: 40,
  },
  {
    name: 'guardian-told-a-later-deadline',
    file: 'src/lease/node-lease.ts',
    find: 'requestId, ...end, subjects',
    replace: 'requestId, ...end, downByMs: end.downByMs + 2_000, subjects',
    breaks: 'Ownership and lease: everything is down by t + L, also when the daemon stands still',
    scenario: 'stopped restarts',
    within: 12,
  },
  {
    name: 'guardian-missing',
    file: guardian,
    find: '    for (const registration of [...this.#registered.values()]) this.#tearDown(registration);\n    await',
    replace: '    await',
    breaks: 'Ownership and lease: the guardian tears down when its daemon is gone',
    scenario: 'guardians',
    within: 12,
  },
  {
    name: 'teardown-forgets-the-address',
    file: guardian,
    find: 'undoEssential(registration.teardown,',
    replace: "undoEssential(registration.teardown.filter(({ kind }) => kind === 'kill-cgroup'),",
    breaks: 'Ownership and lease: the proof goes out when every address is down',
    scenario: 'guardians',
    within: 12,
  },
  {
    name: 'teardown-forgets-the-application',
    file: guardian,
    find: 'undoEssential(registration.teardown,',
    replace: "undoEssential(registration.teardown.filter(({ kind }) => kind === 'block-address'),",
    breaks: 'Ownership and lease: the proof goes out when every process is down',
    scenario: 'guardians',
    within: 12,
  },
  {
    name: 'suspended-address-not-removed',
    file: 'src/daemon/owner/io/executor.ts',
    find: '    if (!makes(verb)) return await agent[verb](',
    replace: `    const stays = verb === 'suspend' && definition.type === 'floating-ip';
    if (!makes(verb)) return await agent[stays ? 'monitor' : verb](`,
    breaks:
      'P4: at the soft expiry the address leaves its device, because a flush removes the filter',
    scenario: 'flushed owners',
    within: 4,
  },
  {
    name: 'suspended-application-not-frozen',
    file: 'src/daemon/owner/io/executor.ts',
    find: '    if (!makes(verb)) return await agent[verb](',
    replace: `    const frozen = verb === 'suspend' && definition.type === 'application';
    if (!makes(verb)) return await agent[frozen ? 'monitor' : verb](`,
    breaks: 'Ownership and lease: at the soft expiry the application is frozen',
    scenario: 'leases',
    within: 12,
  },
];
