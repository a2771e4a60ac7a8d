/** etcd from Debian's packages. */
import { spawnSync } from 'node:child_process';
import { PackagesMissing, provide } from '../../test/tools/sandbox/packages.ts';
import type { Say } from './contender.ts';

export type Etcd = { readonly program: string; readonly version: string };

/** null when there is no etcd here and none can be had; why is told. */
export function findEtcd(say: Say): Etcd | null {
  const program = 'etcd';
  try {
    provide({ [program]: 'etcd-server' }, say);
  } catch (error) {
    if (!(error instanceof PackagesMissing)) throw error;
    say(`no comparison with etcd: ${error.message}`);
    return null;
  }
  const { stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
  const version = /Version:\s*(\S+)/.exec(stdout)?.[1];
  if (version !== undefined) return { program, version };
  say(`no comparison with etcd: ${program} does not say its version`);
  return null;
}
