/** What an account may do with each group. The server enforces this. The page only uses it to hide buttons. */

/** Each role includes the roles before it. */
export const ROLES = ['look', 'move', 'define'] as const;
export type Role = (typeof ROLES)[number];

/** Stands for all groups, also future ones. An order for a node needs it, because that order moves any group. */
export const ALL = '*';

/** Lists the groups for each role. */
export type User = { readonly name: string } & Readonly<Record<Role, readonly string[]>>;

export function may(user: User, role: Role, group: string): boolean {
  const enough = ROLES.slice(ROLES.indexOf(role));
  return enough.some((granted) => user[granted].includes(group) || user[granted].includes(ALL));
}

/** The names in the user's roles that are not among the `known` groups and volumes. */
export function unknownNames(user: User, known: readonly string[]): readonly string[] {
  const named = new Set(ROLES.flatMap((role) => user[role]));
  return [...named].filter((name) => name !== ALL && !known.includes(name));
}
