/**
 * Which of Redis's users need no password. Pure.
 *
 * Reference: "ACL SETUSER" in Redis's manual; `ACLLoadUsersAtStartup` in its acl.c.
 */

export type User = {
  readonly name: string;
  readonly isEnabled: boolean;
  readonly needsPassword: boolean;
  /** It may run a command that does more than a health check or a login. */
  readonly hasRights: boolean;
};

const HARMLESS = /^\+(ping|echo|auth|hello|quit|reset)$/;
const SELECTOR = /(?<=^|\s)\((.*?)\)(?=\s|$)/g;

/**
 * @param declarations each has the name of a user and its rules
 * @param password of the default user, unless that user is declared
 */
export function usersOf(declarations: readonly string[], password: string): readonly User[] {
  const users = new Map(declarations.map(userOf).map((user) => [user.name, user]));
  const builtIn = { name: 'default', isEnabled: true, hasRights: true };
  users.getOrInsert('default', { ...builtIn, needsPassword: password !== '' });
  return [...users.values()];
}

function userOf(declaration: string): User {
  const selectors = [...declaration.matchAll(SELECTOR)].map(([, rules = '']) => wordsOf(rules));
  const [name = '', ...rules] = wordsOf(declaration.replace(SELECTOR, ''));
  const last = (pattern: RegExp) => rules.findLast((rule) => pattern.test(rule))?.toLowerCase();
  return {
    name,
    isEnabled: last(/^(on|off|reset)$/i) === 'on',
    needsPassword: last(/^([>#].*|nopass|resetpass|reset)$/i) !== 'nopass',
    hasRights: [rules, ...selectors].some(grantsRights),
  };
}

/** Rules that remove single commands or categories count as leaving some. */
function grantsRights(spellings: readonly string[]): boolean {
  const rules = spellings.map((rule) => rule.toLowerCase());
  const revoked = rules.findLastIndex((rule) => ['-@all', 'nocommands', 'reset'].includes(rule));
  return rules
    .slice(revoked + 1)
    .some((rule) => rule === 'allcommands' || (rule.startsWith('+') && !HARMLESS.test(rule)));
}

const wordsOf = (text: string) =>
  (text.match(/"[^"]*"|'[^']*'|\S+/g) ?? []).map((word) => word.replace(/^["']|["']$/g, ''));
