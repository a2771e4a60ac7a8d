/**
 * The state machines of `src/fencing/protocol`: as they are, or with one rule taken out of their
 * source. A patch names a piece of text that must stand there exactly once; the patched files are
 * loaded beside the real ones, as modules of their own.
 */
import { readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { admit, beginAdmission } from '../../../src/fencing/protocol/admission.ts';
import { beginDefence, defend } from '../../../src/fencing/protocol/defence.ts';
import { beginSharing, share } from '../../../src/fencing/protocol/sharing.ts';
import { begin, step } from '../../../src/fencing/protocol/takeover.ts';

export type Protocol = typeof REAL;

/** Each file imports only those before it. */
const FILES = [
  'registrants.ts',
  'takeover-rules.ts',
  'takeover.ts',
  'defence.ts',
  'admission.ts',
  'sharing.ts',
] as const;

export type Patch = {
  readonly file: (typeof FILES)[number];
  readonly find: string;
  readonly replace: string;
};

export const REAL = {
  begin,
  step,
  beginDefence,
  defend,
  beginAdmission,
  admit,
  beginSharing,
  share,
};

const FOLDER = new URL('../../../src/fencing/protocol/', import.meta.url);

/** @throws RangeError where a patch does not fit the source any more. */
export async function patched(patches: readonly Patch[]): Promise<Protocol> {
  if (patches.length === 0) return REAL;
  const modules: Record<string, string> = {};
  for (const file of FILES) modules[`./${file}`] = moduleOf(file, patches, modules);
  return Object.assign({}, ...(await Promise.all(Object.values(modules).map(load))));
}

/** Not resolved by the test runner: the module is made of its own text. */
async function load(url: string): Promise<unknown> {
  return await import(/* @vite-ignore */ url);
}

function moduleOf(
  file: Patch['file'],
  patches: readonly Patch[],
  replaced: Readonly<Record<string, string>>,
): string {
  let text = readFileSync(new URL(file, FOLDER), 'utf8');
  for (const { find, replace } of patches.filter((patch) => patch.file === file)) {
    const pieces = text.split(find);
    if (pieces.length !== 2) throw new RangeError(`not once in ${file}: ${find}`);
    text = pieces.join(replace);
  }
  const isChanged = (path: string) => text.includes(path) && replaced[path]?.startsWith('data:');
  if (!patches.some((patch) => patch.file === file) && !Object.keys(replaced).some(isChanged)) {
    return new URL(file, FOLDER).href;
  }
  const code = stripTypeScriptTypes(text).replace(
    /from '(\.[^']+)'/g,
    (_, path: string) => `from '${replaced[path] ?? new URL(path, FOLDER).href}'`,
  );
  return `data:text/javascript;base64,${Buffer.from(code).toString('base64')}`;
}
