/**
 * Serves the files of the page. It strips the types from a TypeScript module on the first request, so the page
 * needs no build. It serves only the page's folder and the pure modules that the page imports.
 *
 * A package keeps the same folders below `web/`, beside the program.
 */
import { existsSync, readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { extname } from 'node:path';

export type Asset = { readonly type: string; readonly body: string };

const BESIDE = new URL('./web/', import.meta.url);
const ROOT = existsSync(BESIDE) ? BESIDE : new URL('../', import.meta.url);

/** The paths that may be served. Each is also the file's path below the root. */
const SHARED =
  /^\/(dashboard\/page|operator\/explain(?:\/chart)?|lib(?:\/problems)?)\/[a-z-]+\.(ts|css)$/;
const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.ts': 'text/javascript; charset=utf-8',
};

const read = new Map<string, Asset>();

/** Returns null if the file does not exist or must not be served. */
export function assetAt(path: string): Asset | null {
  const file = path === '/' ? '/dashboard/page/index.html' : path;
  if (path !== '/' && !SHARED.test(path)) return null;
  const known = read.get(file);
  if (known !== undefined) return known;
  try {
    const text = readFileSync(new URL(`.${file}`, ROOT), 'utf8');
    const extension = extname(file);
    const asset = {
      type: TYPES[extension] ?? 'application/octet-stream',
      body: extension === '.ts' ? withoutTypes(text) : text,
    };
    read.set(file, asset);
    return asset;
  } catch {
    // A path of the right form that is no file.
    return null;
  }
}

/** Hides Node's warning that the function is experimental: an operator cannot act on it. */
function withoutTypes(text: string): string {
  const { emitWarning } = process;
  process.emitWarning = () => undefined;
  try {
    return stripTypeScriptTypes(text);
  } finally {
    process.emitWarning = emitWarning;
  }
}
