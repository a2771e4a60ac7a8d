/**
 * The users and groups in this machine's own files. Directories such as LDAP are not asked, because they can hang.
 *
 * Reference: passwd(5), group(5).
 */
import { readFileSync } from 'node:fs';
import { readFile } from '../files.ts';

const MAX_ID = 0xffff_fffe;
const GROUP_FILE = '/etc/group';
/** In both files, a line begins with the name, the password and the number. */
const LINE = /^([^:\n]+):[^:\n]*:(\d+)(?::([^:\n]*)(.*)|$)/gm;

/** A line of the user database. */
export type Login = Readonly<Record<'name' | 'uid' | 'gid' | 'home' | 'shell', string>>;
type LocalGroup = {
  readonly name: string;
  readonly gid: string;
  /** The users for whom it is a supplementary group. */
  readonly members: readonly string[];
};

export async function localUsers(): Promise<readonly Login[]> {
  return loginsIn(await readFile('/etc/passwd', 'utf8'));
}

/** @param text in the format of /etc/passwd */
export function loginsIn(text: string): readonly Login[] {
  return [...text.matchAll(LINE)].map(([, name = '', uid = '', gid = '', rest = '']) => {
    const [home = '', shell = ''] = rest.split(':').slice(2);
    return { name, uid, gid, home, shell };
  });
}

export async function localGroups(): Promise<readonly LocalGroup[]> {
  return groupsIn(await readFile(GROUP_FILE, 'utf8'));
}

/** The number of a group that is named, or is a number already; null: no such group here. */
export function groupId(nameOrNumber: string, path = GROUP_FILE): number | null {
  if (/^\d+$/.test(nameOrNumber)) {
    const id = Number(nameOrNumber);
    return id <= MAX_ID ? id : null;
  }
  const group = groupsIn(readFileSync(path, 'utf8')).find(({ name }) => name === nameOrNumber);
  return group === undefined ? null : Number(group.gid);
}

function groupsIn(text: string): readonly LocalGroup[] {
  return [...text.matchAll(LINE)].map(([, name = '', gid = '', members = '']) => ({
    name,
    gid,
    members: members.match(/[^,]+/g) ?? [],
  }));
}
