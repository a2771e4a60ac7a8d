/**
 * A daemon that is not root may change addresses, lift the packet filter and write to disks past the fence. Its
 * applications may not.
 */
import { chmodSync, chownSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeEach, describe, expect, it } from 'vitest';
import { scratch } from '../tools/scratch.ts';
import { must } from './support/shell.ts';

const RUNNER = fileURLToPath(new URL('support/rights-runner.ts', import.meta.url));
const NOBODY = 65_534;
const NONE = '0000000000000000';
/** The last one lets it read this checkout, wherever that lies. */
const RIGHTS = ['net_admin', 'sys_rawio', 'dac_read_search'];

let directory = '';
beforeEach(() => {
  directory = scratch('holdfast-rights-');
  chownSync(directory, NOBODY, NOBODY);
});

/** Each program of the application, and the lines of its /proc/self/status. */
function programsUnder(rights: readonly string[], ...user: readonly string[]) {
  const caps = rights.map((right) => `+${right}`).join(',');
  const identity = [`--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups'];
  const given = [`--inh-caps=${caps}`, `--ambient-caps=${caps}`, '--'];
  must('setpriv', ...identity, ...given, process.execPath, RUNNER, directory, ...user);
  const files = readdirSync(directory, { withFileTypes: true }).filter((entry) => entry.isFile());
  return files.map(({ name }) => {
    const lines = readFileSync(join(directory, name), 'utf8').trim().split('\n');
    return { name, ...Object.fromEntries(lines.map((line) => line.split(/:?\s+/))) };
  });
}

describe('an application of a daemon that is not root', () => {
  it('has none of its rights, and neither has any other program of the resource', () => {
    const programs = programsUnder(RIGHTS);
    expect(programs.map(({ name }) => name)).toHaveLength(10);
    for (const program of programs) {
      expect(program).toMatchObject({
        Uid: String(NOBODY),
        CapPrm: NONE,
        CapEff: NONE,
        CapInh: NONE,
        CapAmb: NONE,
      });
    }
  });

  it('can have a user of its own where the daemon may change users', () => {
    chmodSync(directory, 0o777);
    const programs = programsUnder([...RIGHTS, 'setuid', 'setgid', 'kill'], 'daemon');
    expect(programs.map(({ name }) => name)).toHaveLength(10);
    for (const program of programs) {
      expect(program).toMatchObject({
        Uid: '1',
        CapPrm: NONE,
        CapEff: NONE,
        CapInh: NONE,
        CapAmb: NONE,
      });
    }
  });
});
