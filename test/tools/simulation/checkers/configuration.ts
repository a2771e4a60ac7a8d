/** At the end: Raft's configuration is committed and simple, it is what the roles say, and no member is leaving. */
import type { MemberRole } from '../../../../src/cluster/command.ts';
import type { RaftStatus } from '../../../../src/raft/types.ts';

type Leader = Pick<RaftStatus, 'configuration' | 'configurationIndex' | 'commitIndex'>;
type Roles = Readonly<Record<string, { readonly role: MemberRole }>>;

/** Says what is not yet as the operators want it. Null: all is. A witness has no role, and is left out. */
export function whyUnsettled(leader: Leader, members: Roles): string | null {
  const { voters, outgoing, learners } = leader.configuration;
  if (leader.configurationIndex > leader.commitIndex || outgoing.length > 0)
    return 'a change is under way';
  const words = (nodes: readonly string[]): string =>
    nodes
      .filter((node) => !node.startsWith('witness:'))
      .sort()
      .join(' ');
  const wanted = (role: MemberRole): string =>
    words(Object.keys(members).filter((node) => members[node]?.role === role));
  if (wanted('leaving') !== '') return `${wanted('leaving')} did not go`;
  const is = `voters ${words(voters)}; learners ${words(learners)}`;
  const want = `voters ${wanted('voter')}; learners ${wanted('learner')}`;
  return is === want ? null : `${is}, and not ${want}`;
}
