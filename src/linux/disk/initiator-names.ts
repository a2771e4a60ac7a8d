/**
 * The names under which this machine is logged in to storage. They come from the kernel's sessions, because a file in
 * /etc may be unused or newer than the login.
 *
 * Reference: RFC 7143 §4.2.7 (names ignore case); Linux Documentation/ABI/stable/sysfs-nvme.
 */
import { namesIn, textOf } from '../kernel-files.ts';

const ATTRIBUTES = [
  ['iscsi_session', 'initiatorname'],
  ['nvme', 'hostnqn'],
  ['nvme', 'hostid'],
] as const;

/** Sorted, and each once. */
export function initiatorNames(root = '/sys/class'): readonly string[] {
  const names = ATTRIBUTES.flatMap(([kind, attribute]) =>
    namesIn(`${root}/${kind}`).map((name) =>
      textOf(`${root}/${kind}/${name}/${attribute}`).toLowerCase(),
    ),
  );
  // A session has no name while it logs in.
  return [...new Set(names)].filter((name) => name !== '' && name !== '(null)').sort();
}
