/** The parameters that the types on a shared disk share. `config/stack.ts` checks how they fit together. */
import { z } from 'zod';
import { absolutePath, name } from '../values.ts';

export const matching = (pattern: RegExp, expected: string) =>
  z.string(`expected ${expected}`).regex(pattern, `expected ${expected}`);

export const lvmName = matching(/^[\w+][\w+.-]{0,62}$/, 'a name as `lvs` prints it, without /dev/');
/** Only `holdfast disk prepare` reads it. */
export const size = matching(/^[1-9]\d{0,8}[MGT]iB$/, 'a size such as 512MiB, 20GiB or 2TiB');
export const mountPoint = absolutePath.refine(
  (path) => /[^/.]/.test(path),
  'expected a directory of its own, not /',
);

/** The device of a resource: another resource, or a logical volume of a volume group. */
export const place = { disk: name, volume: lvmName.optional(), size: size.optional() };
