/** Imports statements of the crm shell, and reads the result as an operator would. */
import { parse } from 'yaml';
import { type Imported, translate } from '../../../src/cli/pacemaker/translate.ts';
import { checkGroupsFile } from '../../../src/config/groups-file.ts';

export type Resource = { readonly name: string; readonly type: string | null } & Record<
  string,
  unknown
>;
export type Group = { readonly name: string; readonly resources: readonly Resource[] } & Record<
  string,
  unknown
>;

export const TWO_NODES = 'node 1: alpha\nnode 2: beta';

export function imported(
  ...statements: readonly string[]
): Imported & { groups: readonly Group[] } {
  const result = translate([TWO_NODES, ...statements].join('\n'), 'eth0');
  return { ...result, groups: parse(result.text).groups };
}

/** Each group as `name:type` of its resources, in their order. A blank has the type `?`. */
export const outline = (groups: readonly Group[]): readonly string[] =>
  groups.map(({ resources }) =>
    resources.map(({ name, type }) => `${name}:${type ?? '?'}`).join(' '),
  );

export const adviceOn = ({ notes }: Imported, id: string): string =>
  notes.flatMap((note) => (note.id === id ? note.advice : [])).join(' ');

/** Gives each leg a disk of its own. */
export function withDisks(text: string): string {
  let disks = 0;
  return text.replace(/# fill in: an empty disk.*/g, () => `/dev/disk/by-id/virtio-${++disks}`);
}

/** The errors of `config check`. */
export function errorsIn(text: string): readonly string[] {
  const { faults } = checkGroupsFile('groups.yaml', text, ['alpha', 'beta']);
  return faults.filter(({ severity }) => severity === 'error').map(({ detail }) => detail);
}
