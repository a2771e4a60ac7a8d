/**
 * Tells the operator of settings that have no effect under Holdfast. They harm nobody, so they raise no alert. The
 * owner logs each remark once, and keeps the list in a file for `holdfast doctor`.
 */
import { readFile } from '../../linux/files.ts';

/** It lies outside the directory that the service's user owns. No name of a resource has a plus. */
export const remarksFileOf = (group: string, resource: string): string =>
  `/run/holdfast.${group}/${resource}+remarks`;

export async function readRemarks(group: string, resource: string): Promise<readonly string[]> {
  // A service that has never had a remark has no file.
  const text = await readFile(remarksFileOf(group, resource), 'utf8').catch(() => '');
  return text.match(/.+/g) ?? [];
}

/**
 * The remark about the user's settings that differ from what Holdfast enforces. Empty if none does.
 *
 * @param usersValue gives the user's value, or undefined if the settings do not name it
 */
export function overridden(
  enforced: Readonly<Record<string, string>>,
  usersValue: (name: string) => string | undefined,
): readonly string[] {
  const differences = Object.entries(enforced).flatMap(([name, value]) => {
    const own = usersValue(name);
    const isSame = own === undefined || spelling(own) === spelling(value);
    return isSame ? [] : `${name} is "${value}", not "${own}"`;
  });
  return differences.length === 0
    ? []
    : [`Holdfast overrides its settings: ${differences.join('; ')}`];
}

const spelling = (value: string) =>
  value
    .toLowerCase()
    .replace(/^(on|true|yes)$/, '1')
    .replace(/(?<=.)\/$/, '');
