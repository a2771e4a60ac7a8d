/** Reads the options in `my.cnf`. */
import { HoldfastError } from '../../../lib/error.ts';
import type { Setup } from '../../service/setup.ts';

/** These are options themselves, and not the beginning of a longer name. */
const WHOLE_OPTIONS = ['relay-log', 'file-key-management'];

/** The value of an option, by its whole name. Undefined: the file does not set it. */
export type Options = (option: string) => string | undefined;

/** Asks the server's own parser, which follows includes and knows its option groups. */
export async function optionsOf(file: string, setup: Setup): Promise<Options> {
  if (!(await setup.exists(file))) {
    throw new HoldfastError('SERVICE_DATA_MISSING', { detail: `${file} is missing` });
  }
  const printed = await setup.output('mariadbd', `--defaults-file=${file}`, '--print-defaults');
  const options = printed.split(/\s--/).flatMap((option) => {
    const [, name, value = ''] = /^(?:loose[-_])?([\w-]+)=(.*)$/.exec(option) ?? [];
    return name === undefined ? [] : [{ name: name.replaceAll('_', '-').toLowerCase(), value }];
  });
  // MariaDB also takes the beginning of an option's name, unless that is an option itself. The last value wins.
  return (option) =>
    options.findLast(
      ({ name }) => !WHOLE_OPTIONS.includes(name) && name.includes('-') && option.startsWith(name),
    )?.value;
}

/** Reads a size such as `96M`. NaN: it is none. */
export function bytesOf(size: string): number {
  const [, amount, unit = ''] = /^(\d+)([KMGTPE]?)$/.exec(size.trim().toUpperCase()) ?? [];
  return Number(amount) * 1_024 ** (unit === '' ? 0 : 'KMGTPE'.indexOf(unit) + 1);
}
