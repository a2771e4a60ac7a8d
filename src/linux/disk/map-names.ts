/** The names of the device mapper's maps. LVM writes `GROUP-VOLUME`, and doubles each dash inside the two names. */

export const MAX_MAP_NAME = 127;

export function mapName(...parts: readonly string[]): string {
  return parts.map((part) => part.replaceAll('-', '--')).join('-');
}

/** The map of a `partition` or `luks` resource. No name of a group or resource contains a plus. */
export function ownMapName(group: string, resource: string): string {
  return mapName(`holdfast+${group}+${resource}`);
}

/** Reads the name of a map that begins with an `ownMapName`. Null: Holdfast has not made that name. */
export function partsOfOwnMap(map: string): readonly string[] | null {
  const [maker, ...parts] = map.replaceAll('--', '-').split('+');
  return maker === 'holdfast' ? parts : null;
}

/** Whether the map is `stem` itself, or a volume of the volume group `stem`. */
export function hasStem(map: string, stem: string): boolean {
  return map === stem || (map.startsWith(`${stem}-`) && !map.startsWith(`${stem}--`));
}
