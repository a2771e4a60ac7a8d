/**
 * What members and groups may be called. Names become keys of tables, parts of paths and arguments on a
 * command line, so they are kept to what is harmless in all three.
 */
const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/;

export const NAME_RULE =
  'a name has 1 to 64 letters, digits, dots, dashes or underscores and begins with a letter or digit';

export function isName(text: string): boolean {
  return NAME.test(text);
}

/** GFS2 keeps `CLUSTER:VOLUME` in its superblock (mkfs.gfs2(8)). */
const LONGEST_LOCK_NAME = 30;

/** Why GFS2 cannot use this name. Null: it can. */
export function lockNameFault(name: string): string | null {
  if (/^[\w-]+$/.test(name) && name.length <= LONGEST_LOCK_NAME) return null;
  return `GFS2 allows at most ${LONGEST_LOCK_NAME} letters, digits, dashes or underscores in the name of a volume`;
}
