/** The negative controls of the owner's random test. `test/tools/owner/controls.test.ts` hunts them in the gate. */
import type { RULES } from '../../owner/rules.ts';
import type { SystemMutant } from './system-mutant.ts';

const supervised = 'src/owner/supervised.ts';
const supervisor = 'src/owner/supervisor.ts';
const ownedGroup = 'src/daemon/owner/owned-group.ts';

/** `rule`: the one that must report the mutant. */
type OwnerMutant = SystemMutant & { readonly rule: keyof typeof RULES };

export const OWNER: readonly OwnerMutant[] = [
  {
    name: 'optional-outlives-the-lease',
    file: 'src/owner/run-view.ts',
    find: ' || isLapsed || ',
    replace: ' || ',
    breaks: 'Ownership and lease: a lapse kills an optional resource',
    rule: 'lease',
    scenario: 'lone owner: a blackout beside an optional resource without the disk',
    within: 1,
  },
  {
    name: 'guardian-keeps-the-old-list',
    file: ownedGroup,
    find: "effects.push({ kind: 'redefine', context: this.context });",
    replace: '',
    breaks: 'Edits: the guardian learns of a new resource before it starts',
    rule: 'guarded',
    scenario: 'lone owner: a blackout beside a wrong stop',
    within: 1,
  },
  {
    name: 'optional-restarts-without-a-sync',
    file: supervised,
    find: "if (this.place.writes) this.writes = 'unchecked';",
    replace: '',
    breaks: 'P3: an optional writer starts again only after a sync of the mounts',
    rule: 'proof',
    scenario: 'lone owner: an optional resource ends',
    within: 1,
  },
  {
    name: 'unmount-below-an-optional-resource',
    file: 'src/owner/next-action.ts',
    find: "if (run.clearance === 'in-the-way') return waitsFor('optional-resources');",
    replace: '',
    breaks: 'Optional resources: they end before what they need',
    rule: 'unmount',
    scenario: 'lone owner: a stop below an optional resource that hangs',
    within: 1,
  },
  {
    name: 'run-takes-optional-for-critical',
    file: 'src/owner/group-resources.ts',
    find: 'criticalIn(resources.map(({ definition }) => definition))',
    replace: 'resources.map(({ definition }) => definition)',
    breaks: 'Optional resources: the run knows only the critical ones',
    rule: 'spared',
    scenario: 'lone owner: a blackout beside a missing program',
    within: 1,
  },
  {
    name: 'failed-optional-stays-down',
    file: supervised,
    find: 'retry.fail({ resource: this.name, code, detail }, now);',
    replace: 'retry.awaitOperator({ resource: this.name, code, detail });',
    breaks: 'Optional resources: one that has failed starts again after a pause',
    rule: 'settled',
    scenario: 'lone owner: an optional resource ends',
    within: 1,
  },
  {
    name: 'lapse-rule-asks-optional-resources',
    file: ownedGroup,
    find: 'lapseRuleOf(criticalIn(this.context.resources),',
    replace: 'lapseRuleOf(this.context.resources,',
    also: [
      {
        file: 'src/daemon/owner/lapse-rule.ts',
        find: 'longestGrace: hasOwnDisk',
        replace: 'longestGrace: isDiskFenced',
      },
    ],
    breaks: 'Optional resources: the lapse rule looks only at the critical ones',
    rule: 'spared',
    scenario: 'lone owner: a blackout beside an optional resource without the disk',
    within: 1,
  },
  {
    name: 'failed-edit-stays',
    file: 'src/cluster/rollback.ts',
    find: 'return group.edit?.rollsBack === true && differsFromProven(group);',
    replace: 'return false;',
    breaks: 'Edits: a definition that has not served is rolled back',
    rule: 'settled',
    scenario: 'lone owner: a power loss after a failed addition',
    within: 1,
  },
  {
    name: 'rollback-returns-to-the-old-program',
    file: 'src/cluster/new-programs.ts',
    find: 'if (newProgramsOf(before, after).length === 0) return before.resources;',
    replace: 'return before.resources;',
    breaks: 'Edits: no rollback starts an older program on data that a newer one has had',
    rule: 'downgrade',
    scenario: 'lone owner: a power loss right after an upgrade',
    within: 1,
  },
  {
    name: 'run-waits-for-optional-without-limit',
    file: supervisor,
    find: 'this.now < waitEndMs(supervised) &&\n      !supervised.resource.action.isGivenUp &&',
    replace: '',
    breaks: 'Every wait ends: the run waits only a short time for an optional resource',
    rule: 'settled',
    scenario: 'lone owner: a restart below an unkillable optional resource',
    within: 1,
  },
];
