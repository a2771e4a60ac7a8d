/** The pulse and the short wait. The rules that only a rare race needs have direct tests (`../pulse.ts`). */
import type { SystemMutant } from './system-mutant.ts';

const pulse = 'src/detector/pulse.ts';
const timer = 'src/daemon/detector/io/pulse-timer.ts';
const owner = 'src/daemon/detector/pulse-owner.ts';

export const PULSE: readonly SystemMutant[] = [
  {
    name: 'dark-owner-costs-a-lease',
    file: 'src/daemon/lease/lease-granter.ts',
    find: 'this.ledger.voided(event.node, event.grantsUpToMs, now);',
    replace: '',
    breaks: 'The short wait: a dark owner is replaced long before its lease ends',
    scenario: 'dark and off',
    within: 2,
  },
  {
    name: 'dark-leader-is-awaited',
    file: 'src/daemon/raft/early-election.ts',
    find: 'event.proof || event.isDark',
    replace: 'event.proof',
    breaks: 'Consensus: the voters forget a dark leader',
    scenario: 'dark and off',
    within: 4,
  },
  {
    name: 'thawed-owner-ignores-the-mark',
    file: pulse,
    find: "this.#effects.push({ kind: 'marked', node: watch.peer.node });",
    replace: '',
    breaks: 'The short wait: a marked ping counts as the loss of its sender',
    scenario: 'short freezes',
    within: 4,
  },
  {
    name: 'thawed-owner-waits-for-more-marks',
    file: owner,
    find: 'this.quorum.servers.includes(node) && !this.isExempt ?',
    replace: 'this.hasLostMajority(this.node.lease.oldestRequest) ?',
    breaks: 'The short wait: the mark of one voter voids the lease',
    scenario: 'one mark',
    within: 4,
  },
  {
    name: 'answer-for-the-address-ignored',
    file: 'src/daemon/owner/owned-group.ts',
    find: 'if (event.isAnswered)',
    replace: 'if (event.isAnswered && now < 0)',
    breaks: 'The short wait: the new owner waits while another machine answers for the address',
    scenario: 'dark and stopped',
    within: 2,
  },
  {
    name: 'owner-believes-a-forged-mark',
    file: timer,
    find: 'this.#keys.isAuthentic(packet)',
    replace: '!packet.isEcho || this.#keys.isAuthentic(packet)',
    breaks: 'Failure detection: a ping counts only with its tag',
    scenario: 'forged marks',
    within: 2,
  },
  {
    name: 'owner-believes-a-forged-echo',
    file: timer,
    find: 'this.#keys.isAuthentic(packet)',
    replace: 'packet.isEcho || this.#keys.isAuthentic(packet)',
    breaks: 'Failure detection: an echo counts only with its tag',
    scenario: 'dark and deceived',
    within: 4,
  },
  {
    name: 'owner-believes-an-old-echo',
    file: pulse,
    find: 'if (isEcho) {',
    replace: 'if (isEcho) { tick = this.#tick;',
    breaks: 'Failure detection: an echo counts from the moment at which its ping left',
    scenario: 'dark and deceived',
    within: 4,
  },
  {
    name: 'firewall-looks-like-a-death',
    file: owner,
    find: "return [{ kind: 'send', message: { kind: 'unwatch-pulse', ...head } }];",
    replace: 'return [];',
    breaks: 'Failure detection: daemons that reach each other go on without a pulse',
    scenario: 'slow is not dark',
    within: 3,
  },
  {
    name: 'leader-alone-finds-an-owner-dark',
    file: 'src/daemon/detector/dark-poll.ts',
    find: '.size !== pulse.tooMany',
    replace: '.size !== 1',
    also: [
      {
        file: 'src/daemon/owner/io/address-probe.ts',
        find: '.includes(true)',
        replace: '.length < 0',
      },
    ],
    breaks: 'The short wait: half of the servers must find the owner dark',
    scenario: 'cut from the leader',
    within: 2,
  },
];
