/**
 * No committed state has two groups with the same disk, address or mount point. A pending definition counts too.
 * The checker compares the parameters as they are written, and uses nothing of `src/cluster/claims`.
 */
import type { GroupDefinition } from '../../../../src/cluster/definition.ts';
import type { Report } from './report.ts';

/** By type of resource: the parameter that names the claimed thing. */
const CLAIMED: Readonly<Record<string, string>> = {
  disk: 'identity',
  filesystem: 'directory',
  'floating-ip': 'address',
};

type Defined = { readonly definition: GroupDefinition };

export class ClaimChecker {
  readonly #report: Report;

  constructor(report: Report) {
    this.#report = report;
  }

  committed(groups: readonly (Defined & { readonly pending: Defined | null })[]): void {
    const definitions = groups.flatMap(({ definition, pending }) =>
      pending === null ? [definition] : [definition, pending.definition],
    );
    const holders = new Map<string, string>();
    for (const { group, resources } of definitions) {
      for (const { type, parameters } of resources) {
        const value = parameters[CLAIMED[type] ?? ''];
        if (value === undefined) continue;
        const claim = `${type} ${value}`;
        const holder = holders.get(claim) ?? group;
        holders.set(claim, holder);
        if (holder !== group)
          this.#report('a thing belongs to one group', 'log', `${holder} and ${group}: ${claim}`);
      }
    }
  }
}
