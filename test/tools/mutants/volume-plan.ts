/** The rules of volumes that direct tests hunt. `system/volumes.ts` has those for the simulation. */
import type { Mutant } from './mutant.ts';

const plan = 'test/volume/plan.test.ts';
const run = 'test/volume/member-run.test.ts';
const planner = 'test/planner/volumes.test.ts';
const wanted = 'test/cluster/wanted-volumes.test.ts';

export const VOLUME_PLAN: readonly Mutant[] = [
  {
    name: 'two-volumes-change-at-once',
    file: 'src/volume/plan.ts',
    find: '.slice(0, 1)',
    replace: '',
    breaks: 'Volumes: one node joins or leaves at a time.',
    caughtBy: { file: plan, test: 'happen one at a time' },
  },
  {
    name: 'join-during-another-recovery',
    file: 'src/volume/plan.ts',
    find: 'isQuiet(one) && ',
    replace: '',
    breaks: 'Volumes: no node joins while any volume recovers.',
    caughtBy: { file: plan, test: 'another volume recovers' },
  },
  {
    name: 'joiner-survives-a-death',
    file: 'src/volume/plan.ts',
    find: "status === 'joining' && volume.members.length > 1",
    replace: "status === 'joining' && volume.members.length > 99",
    breaks: 'Volumes: a death ends a join that has not started.',
    caughtBy: { file: plan, test: 'joins while another member goes' },
  },
  {
    name: 'patience-is-never-renewed',
    file: 'src/volume/plan.ts',
    find: 'since: new Map(),',
    replace: 'since: new Map(input.since),',
    breaks: 'Volumes: the leader forgets a condition that has ended.',
    caughtBy: { file: plan, test: 'gets the whole patience again' },
  },
  {
    name: 'members-are-blamed-for-the-joiner',
    file: 'src/volume/plan.ts',
    find: 'joiner === undefined ? awaitedBeforeStart(volume) : [joiner]',
    replace: 'awaitedBeforeStart(volume)',
    breaks: 'Volumes: the members work on while a joiner registers, and stay members.',
    caughtBy: { file: plan, test: 'blames no member' },
  },
  {
    name: 'no-grace-after-an-outage',
    file: 'src/volume/plan.ts',
    find: 'if (followsOutage && ',
    replace: 'if (followsOutage && now < 0 && ',
    breaks: 'Volumes: the members get time to return after an outage of the majority.',
    caughtBy: { file: plan, test: 'gets time to return' },
  },
  {
    name: 'offer-of-an-earlier-daemon',
    file: 'src/volume/eligibility.ts',
    find: 'offer?.incarnation === seen.incarnation',
    replace: 'offer !== null',
    breaks: 'Volumes: an offer counts only for the daemon that made it.',
    caughtBy: { file: plan, test: 'PREFLIGHT_UNKNOWN' },
  },
  {
    name: 'old-stop-counts-for-the-new-generation',
    file: 'src/volume/member-run.ts',
    find: "'stopped', generation: this.called.stop",
    replace: "'stopped', generation: volume.generation",
    breaks: 'Volumes: a report counts only in its generation.',
    caughtBy: { file: run, test: 'does not get the report of a stop' },
  },
  {
    name: 'rejoined-owner-keeps-its-group',
    file: 'src/planner/volumes.ts',
    find: '?? Infinity) > group.epoch',
    replace: '?? Infinity) === Infinity',
    breaks: 'Volumes: a group does not outlive the membership in which it started.',
    caughtBy: { file: planner, test: 'has joined again' },
  },
  {
    name: 'standby-uses-up-the-wait-for-a-mount',
    file: 'src/planner/volumes.ts',
    find: ', wantedSinceMs ?? changedMs)',
    replace: ')',
    breaks: 'Volumes: after a standby, a group waits for its preferred node to mount.',
    caughtBy: { file: planner, test: 'after a standby' },
  },
  {
    name: 'prune-without-a-list-of-volumes',
    file: 'src/cluster/wanted-volumes.ts',
    find: '!(prune && volumes !== undefined)',
    replace: '!prune',
    breaks: 'A file without `volumes:` prunes no volume.',
    caughtBy: { file: wanted, test: 'has no `volumes:`' },
  },
  {
    name: 'any-member-may-report-the-fence',
    file: 'src/cluster/apply-generation.ts',
    find: 'if (volume.fencer !== node) return accept(state);',
    replace: '',
    breaks: "Volumes: only the fencer's report marks the dead as fenced.",
    caughtBy: { file: 'test/cluster/apply-generation.test.ts', test: 'not the fencer' },
  },
];
