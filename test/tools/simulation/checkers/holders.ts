/** An exclusive right has no second holder: a lock of the kernel, an fcntl lock, or a group's right to write. */
import type { Mode } from '../volume/lockspace.ts';
import type { Report } from './report.ts';

export type Holder = { readonly host: string; readonly mode: Mode };

export function checkHolders(
  report: Report,
  rule: string,
  file: string,
  all: readonly Holder[],
): void {
  if (all.length < 2 || all.every(({ mode }) => mode === 'shared')) return;
  report(rule, all.map(({ host }) => host).join(' and '), `they hold ${file} at once`);
}
