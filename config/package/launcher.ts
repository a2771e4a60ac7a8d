/** The shell script that starts a bundled program. It and Node are in libexec/NAME, the bundle in lib/NAME. */
import { NO_DEBUGGER } from '../../src/linux/host/signals.ts';

export type LauncherOptions = {
  /** Of Node. */
  readonly options?: readonly string[];
  /**
   * A directory for Node's compile cache, which saves each command the compilation of the bundle. Node runs what it
   * finds there, so only the owner of the directory uses it.
   */
  readonly cache?: string;
};

export function launcher(name: string, { options = [], cache }: LauncherOptions = {}): string {
  const useCache = `[ ! -O ${cache} ] || export NODE_COMPILE_CACHE="\${NODE_COMPILE_CACHE-${cache}}"`;
  const script = `"\${here%/libexec/*}/lib/\${here##*/}/${name}.js"`;
  return [
    '#!/bin/sh',
    'self=$(readlink -f "$0")',
    `here=\${self%/*}`,
    ...(cache === undefined ? [] : [useCache]),
    ['exec "$here/node"', NO_DEBUGGER, ...options, script, '"$@"'].join(' '),
    '',
  ].join('\n');
}
