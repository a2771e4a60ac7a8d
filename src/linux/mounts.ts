/**
 * The mount table of this process's namespace. Each call reads it from the kernel again.
 *
 * Reference: proc(5) `/proc/pid/mountinfo`.
 */
import { readFileSync } from 'node:fs';

export type Mount = {
  readonly id: number;
  /** The mount that this one was mounted on. */
  readonly parentId: number;
  /** `major:minor` of the file system's device. */
  readonly device: string;
  /** The part of the file system that is mounted; `mnt:[…]` for a file that holds a mount namespace. */
  readonly root: string;
  readonly directory: string;
  readonly type: string;
  /** What stands for the device in the table: a path, or a word such as `tmpfs`. */
  readonly source: string;
  /** Of this mount. */
  readonly options: readonly string[];
  /** Its peer groups, such as `shared:15` or `master:3`. */
  readonly propagation: readonly string[];
  /** Of the file system. They may show that the kernel gave up writing: see `isReadOnly`. */
  readonly superOptions: readonly string[];
};

/** All mounts, oldest first: of several on one directory the last one is on top. */
export function mounts(): readonly Mount[] {
  return parseMountInfo(readFileSync('/proc/self/mountinfo', 'utf8'));
}

/** The mount on top of this directory (an absolute path without links), or null. */
export function mountAt(directory: string): Mount | null {
  return mounts().findLast((mount) => mount.directory === directory) ?? null;
}

/** The mount on which the path lies: the deepest one, and of several on one directory the last. */
export function mountOver<M extends Pick<Mount, 'directory'>>(path: string, table: readonly M[]) {
  const above = table.filter(({ directory }) => isWithin(path, directory));
  return above.sort((a, b) => a.directory.length - b.directory.length).at(-1) ?? null;
}

/**
 * The mount at which a look-up of the path arrives. The table also lists mounts that a later mount further up hides,
 * so this walks down from the root as the kernel does. `path` has no links.
 */
export function visibleMount(path: string, table: readonly Mount[]): Mount | null {
  const onTheWay = table
    .filter(({ directory }) => isWithin(path, directory))
    .sort((a, b) => a.directory.length - b.directory.length);
  const isOn = (upper: Mount, lower: Mount) => upper !== lower && upper.parentId === lower.id;
  const descend = (lower: Mount): Mount => {
    const next = onTheWay.find((upper) => isOn(upper, lower));
    return next === undefined ? lower : descend(next);
  };
  const root = onTheWay.find((upper) => !onTheWay.some((lower) => isOn(upper, lower)));
  return root === undefined ? null : descend(root);
}

export function isWithin(path: string, directory: string): boolean {
  return path === directory || path.startsWith(directory === '/' ? '/' : `${directory}/`);
}

/** Since Linux 6.15, an ext4 that gave up writing stays "rw", and shows one of the last two. */
const NO_WRITES = ['ro', 'emergency_ro', 'shutdown'];

export function isReadOnly({ options, superOptions }: Mount): boolean {
  return options.includes('ro') || superOptions.some((option) => NO_WRITES.includes(option));
}

/** With fusermount(1), a user can mount on each directory of their own, also in a namespace of root. */
export function isFuseOfUser({ type, superOptions }: Mount): boolean {
  return /^fuse(\.|$)/.test(type) && !superOptions.includes('user_id=0');
}

export function parseMountInfo(text: string): readonly Mount[] {
  return text.split('\n').flatMap((line) => {
    // The source may be a dash too.
    const [, front, back] = /^(.*?) - (.*)$/s.exec(line) ?? [];
    if (front === undefined || back === undefined) return [];
    const fields = front.split(' ');
    const [id = '', parentId = '', device = '', root = '', directory = '', options = ''] = fields;
    const [type = '', source = '', superOptions = ''] = back.split(' ');
    return [
      {
        id: Number(id),
        parentId: Number(parentId),
        device,
        root: unescaped(root),
        directory: unescaped(directory),
        type,
        source: unescaped(source),
        options: options.split(','),
        propagation: fields.slice(6),
        superOptions: superOptions.split(','),
      },
    ];
  });
}

/** Blanks, tabs, newlines and backslashes are written as three octal digits. */
export function unescaped(escaped: string): string {
  return escaped.replace(/\\([0-7]{3})/g, (_, octal: string) =>
    String.fromCharCode(Number.parseInt(octal, 8)),
  );
}
