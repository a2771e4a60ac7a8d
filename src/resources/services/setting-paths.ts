/**
 * Finds the paths in the value of a setting, whatever its name: alone, in a list, or inside a command. Pure.
 *
 * It may take other text for a path, such as a password. So nobody may show a result before the file system has
 * confirmed it (`local-paths.ts`).
 */
import { resolve } from 'node:path';
import type { CreatedPath } from './created-paths.ts';

export type Setting = readonly [name: string, value: string];

/** The name of a line that Holdfast cannot read. Such a line is a change too, so the server's own check gets it. */
export const MALFORMED = 'other';

export type NamedPath = {
  /** Absolute, or the name of a program in PATH. */
  readonly path: string;
  /** What names it, such as `the setting log_directory`. */
  readonly of: string;
  /** The server creates it, so only its directory must exist. */
  readonly isCreated?: true;
  /** The server only passes through this directory, and keeps nothing there. */
  readonly isOnlyEntered?: true;
};

/** A path in quotes, or one that ends at a separator. It does not begin inside a word, a URL or `user@host:/path`. */
const PATH =
  /(["'])((?:\.\.)?\/(?!\/).*?)\1|(?<=^|[\s=,;:"'(<>|&]|file:\/\/)(?<!@[\w.-]+:)(?:\.\.)?\/(?!\/)[^\s,;:"'()<>|&]*/g;
/** From the first name with a placeholder or a wildcard. Only the directory before that name is known. */
const VARIABLE_PART = /[^/]*[%$*?{[].*/;
/** The first word of each simple command, after its variables. */
const PROGRAM = /(?:^|[;|&(])\s*(?:\w+=\S*\s+)*([a-z][\w.+-]*)(?=\s|$)/gi;
/** A command that asks whether a file exists works without that file. */
const TEST_OF_FILE = /(?<=(?:\btest|\[)\s+(?:!\s+)?-[efs]\s+)(?:"[^"]*"|\S+)/g;
const COMMAND_SETTING = /(command|cmd)$/;

/** @param directory where a path begins that leaves it with `..` */
export function pathsOfSettings(settings: Iterable<Setting>, directory: string): NamedPath[] {
  return [...settings].flatMap(([name, value]) => {
    const of = `the setting ${name}`;
    const programs = COMMAND_SETTING.test(name) ? [...value.matchAll(PROGRAM)] : [];
    return [
      ...pathsIn(value, directory).map((path) => ({ ...path, of })),
      ...programs.map(([, path = '']) => ({ path, of })),
    ];
  });
}

export function pathsToCreate(created: readonly CreatedPath[]): NamedPath[] {
  return created.map(({ path, origin }) => ({
    path: resolve(path),
    of: `the setting ${origin}`,
    isCreated: true,
  }));
}

function pathsIn(value: string, directory: string): readonly Omit<NamedPath, 'of'>[] {
  const found = [...value.replace(TEST_OF_FILE, '').matchAll(PATH)].map((match) => ({
    text: match[2] ?? match[0],
    isOutput: />\s*$/.test(match.input.slice(0, match.index)),
  }));
  // A setting that takes a single path needs no quotes around its spaces.
  const whole = /^\/[^%$]* [^%$]*$/.test(value) ? [{ text: value, isOutput: false }] : [];
  return [...whole, ...found].map(({ text, isOutput }) => {
    const path = knownPart(text, directory);
    return isOutput && !VARIABLE_PART.test(text) ? { path, isCreated: true } : { path };
  });
}

/** The part of a path that does not depend on a placeholder or a wildcard. */
export function knownPart(template: string, directory = '/'): string {
  return resolve(directory, template.replace(VARIABLE_PART, ''));
}
