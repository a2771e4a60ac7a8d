/** The rules from a dark node to the next leader and the next owner. */
import type { Mutant } from '../mutant.ts';
import { mutantsOf } from './mutants-of.ts';

export const TAKEOVER: readonly Mutant[] = [
  ...mutantsOf('src/daemon/leader/dark-poll.ts', 'test/daemon/leader/dark-poll.test.ts', [
    {
      name: 'follower-polls',
      find: "if (this.node.raft.role !== 'leader') return [];",
      replace: '',
      breaks: 'Only a leader polls.',
      test: 'only a leader',
    },
    {
      name: 'poll-outlives-its-term',
      find: 'this.polls.clear();',
      replace: '',
      breaks: 'A poll ends with its term.',
      test: 'ends with its term',
    },
    {
      name: 'poll-ignores-the-witness',
      find: 'this.horizonMs >= dark.sinceMs',
      replace: 'false',
      breaks: 'P4: a leader with the witness keeps its lease.',
      test: 'led with the witness',
    },
    {
      name: 'answer-to-an-old-poll-counts',
      find: 'poll?.requestId !== reply.requestId',
      replace: '!poll',
      breaks: 'P4: an answer follows its question.',
      test: 'another question',
    },
    {
      name: 'answer-to-an-old-daemon-counts',
      find: ' || reply.incarnation !== incarnation',
      replace: '',
      breaks: 'P4: an answer follows its question.',
      test: 'another question',
    },
    {
      name: 'poll-outlives-its-terms',
      find: ' || reply.terms !== pulse.terms',
      replace: '',
      breaks: 'P4: the number of servers is that of the question.',
      test: 'another question',
    },
    {
      name: 'one-voter-counts-twice',
      find: 'add(reply.from)',
      replace: 'add(String(poll.agreed.size))',
      breaks: 'P4: half of the servers must agree.',
      test: 'two different voters',
    },
    {
      name: 'poll-voids-an-extension',
      find: 'extensionOfNode(replica.state, reply.node) !== null',
      replace: 'false',
      breaks: 'P4: an extension outlasts silence.',
      test: 'with an extension',
    },
    {
      name: 'poll-dated-by-its-answer',
      find: 'grantsUpToMs: poll.askedMs',
      replace: 'grantsUpToMs: poll.askedMs + 10',
      breaks: 'P4: only the grants before the question are void.',
      test: 'two different voters',
    },
    {
      name: 'harmless-return-reported',
      find: ' || poll.lastLoss === this.lastLossOf(node)',
      replace: '',
      breaks: 'Only a silence that cost a failover is reported.',
      test: 'a return',
    },
  ]),
  ...mutantsOf(
    'src/daemon/consensus/early-election.ts',
    'test/daemon/consensus/early-election.test.ts',
    [
      {
        name: 'slow-leader-forgotten',
        find: ' || !(event.proof || event.isDark)',
        replace: '',
        breaks: 'A slow leader stays in office.',
        test: 'forgets only',
      },
      {
        name: 'last-voter-waits',
        find: 'isLast: this.wasAsked',
        replace: 'isLast: false',
        breaks: 'A voter that has refused a pre-vote campaigns at once.',
        test: 'campaigns at once',
      },
      {
        name: 'election-pauses-stay-short',
        find: '2 * this.pauseMs',
        replace: 'this.pauseMs',
        breaks: 'The pause between two elections doubles.',
        test: 'the pauses double',
      },
      {
        name: 'real-votes-are-hurried',
        find: 'raft.term > this.term',
        replace: 'false',
        breaks: 'An election leaves time for slow disks.',
        test: 'after a real vote',
      },
      {
        name: 'election-during-a-write',
        find: 'raft.isWriting || ',
        replace: '',
        breaks: 'A node does not interrupt its own vote.',
        test: 'its own disk',
      },
      {
        name: 'early-elections-collide',
        find: 'members.rank()',
        replace: '0',
        breaks: 'Ranks keep the candidates apart.',
        test: 'lower ranks',
      },
    ],
  ),
  ...mutantsOf('src/daemon/consensus/settings.ts', 'test/daemon/settings.test.ts', [
    {
      name: 'short-lease-for-ever',
      find: 'now < this.fallbackUntilMs &&',
      replace: 'now < -Infinity &&',
      breaks: 'A lease that is too short can be corrected.',
      test: 'too short for any leader',
    },
  ]),
  ...mutantsOf('src/planner/short-wait.ts', 'test/planner/short-wait.test.ts', [
    {
      name: 'one-fence-covers-all',
      find: 'resources.every(',
      replace: 'resources.some(',
      breaks: 'Each application needs a fence.',
      test: 'must need a fence',
    },
    {
      name: 'unknown-type-needs-no-fence',
      find: 'classOf(one)',
      replace: "(one.type === 'application' ? one.type : 'mount')",
      breaks: 'An unknown type is an application.',
      test: 'must need a fence',
    },
    {
      name: 'wait-for-lease-ignored',
      find: ' && !policyOf(group.definition).waitsForLease',
      replace: '',
      breaks: 'A group may demand the whole lease.',
      test: 'forbids the short wait',
    },
    {
      name: 'short-wait-without-a-poll',
      find: 'shortWaitMs >= ledger',
      replace: 'shortWaitMs > ledger',
      breaks: 'A dark owner is gone only if the voters agree.',
      test: 'unless the voters agree',
    },
  ]),
  ...mutantsOf('src/lease/lease-ledger.ts', 'test/planner/short-wait.test.ts', [
    {
      name: 'later-grant-is-void',
      find: 'Math.max(...grantsMs)',
      replace: 'Math.min(...grantsMs)',
      breaks: 'P4: a grant after the question counts.',
      test: 'after the question',
    },
    {
      name: 'shortest-wait-wins',
      find: 'Math.max(0, ...waits)',
      replace: 'Math.min(...waits)',
      breaks: 'P4: each earlier owner must be silent.',
      test: 'another earlier owner',
    },
  ]),
  ...mutantsOf('src/daemon/leader/lease-granter.ts', 'test/daemon/leader/lease-granter.test.ts', [
    {
      name: 'short-wait-during-a-change',
      find: ' && nextStep(timing) === null',
      replace: '',
      breaks: 'P4: the short wait needs equal timeouts.',
      test: 'the short wait',
    },
  ]),
  ...mutantsOf('src/daemon/owner/owned-group.ts', 'test/daemon/owner/owned-group.test.ts', [
    {
      name: 'one-lost-frame-ends-the-wait',
      find: 'PROBES_AFTER_AN_ANSWER = 3',
      replace: 'PROBES_AFTER_AN_ANSWER = 1',
      breaks: 'P4: three silent probes must follow an answer.',
      test: 'one silent probe',
    },
  ]),
  ...mutantsOf(
    'src/daemon/adapters/address-probe.ts',
    'test/daemon/adapters/address-probe.test.ts',
    [
      {
        name: 'failed-probe-is-silence',
        find: 'catch(() => true)',
        replace: 'catch(() => false)',
        breaks: 'P4: a failed probe proves no silence.',
        test: 'broken',
      },
      {
        name: 'probes-without-a-pause',
        find: 'if (isAnswered) await clock.after(timeoutMs / 2);',
        replace: '',
        breaks: 'Probes do not flood the network.',
        test: 'taken',
      },
    ],
  ),
];
