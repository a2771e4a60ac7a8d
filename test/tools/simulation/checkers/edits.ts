/** In calm weather, the owner runs exactly the committed definition, and no other node runs any part of the group. */
import type { GroupState } from '../../../../src/cluster/state.ts';

/** What runs on one machine: by `group/resource`, the command with which it was started. An address has none. */
export type Running = { readonly host: string; readonly commands: ReadonlyMap<string, string> };

type Group = Pick<GroupState, 'definition' | 'owner' | 'edit'>;

const VISIBLE = ['application', 'postgresql', 'floating-ip'];

/** Null: nothing differs. */
export function whyUnfollowed(
  { definition: { group, resources }, owner, edit }: Group,
  machines: readonly Running[],
): string | null {
  const wanted = resources
    .filter(({ type }) => VISIBLE.includes(type))
    .map(({ name, parameters }) => `${group}/${name} ${parameters['command'] ?? ''}`.trim());
  for (const { host, commands } of machines) {
    const own = [...commands].filter(([key]) => key.startsWith(`${group}/`));
    const found = own
      .map((entry) => entry.join(' ').trim())
      .sort()
      .join(', ');
    const due = host === owner ? wanted.toSorted().join(', ') : '';
    if (found !== due) return `${host} runs ${found || 'nothing'}, and not ${due || 'nothing'}`;
  }
  return edit === undefined ? null : `the edit of ${group} is not reported as complete`;
}
