import { provide } from '../../sandbox/packages.ts';

export type Wanted = { readonly file: string; readonly packages: readonly string[] };

export function whyNotInstalled({ file, packages }: Wanted): string | null {
  provide({ [file]: packages.join(' ') });
  return null;
}
