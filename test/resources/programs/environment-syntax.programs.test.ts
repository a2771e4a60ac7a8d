/** Compares the reader of an `environment-file` with the function that systemd itself calls for `EnvironmentFile=`. */
import { globSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import koffi from 'koffi';
import { expect, it } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import { seededRandom } from '../../../src/lib/random.ts';
import { variablesIn } from '../../../src/linux/process/variables.ts';
import { parseEnvironment } from '../../../src/resources/programs/environment-syntax.ts';
import { SYSTEMD } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { scratch } from '../../tools/scratch.ts';

const FILES = 4_000;
const PIECES = ['\nA=', '\nB=', '\r\n C =', '\n', '\r', ...`ab=ö$\`#; \t  \\\\''""`];
/** Before release 254, systemd continued such a comment. */
const CONTINUED_COMMENT = /[#;].*\\[\r\n]/;

it('a random file gives the variables that systemd gives, unless it is refused', () => {
  provide(SYSTEMD);
  const [library] = globSync('/usr/lib/*/systemd/libsystemd-shared-*.so');
  const load = koffi
    .load(assertDefined(library, "systemd's library"))
    .func('int load_env_file(void *stream, const char *path, _Out_ void **list)');
  const path = join(scratch('holdfast-environment-'), 'file');
  const ofSystemd = (text: string) => {
    writeFileSync(path, text);
    const list = [null];
    expect(load(null, path, list)).toBe(0);
    const assignments: string[] = [];
    while (list[0] !== null) {
      const next = koffi.decode(list[0], assignments.length * koffi.sizeof('void *'), 'char *');
      if (next === null) break;
      assignments.push(next);
    }
    return variablesIn(assignments);
  };

  const random = seededRandom(1);
  let compared = 0;
  for (let count = 0; count < FILES; count += 1) {
    const text = `A=${Array.from({ length: count % 16 }, () => PIECES[random.below(PIECES.length)]).join('')}`;
    const { variables, fault } = parseEnvironment(Buffer.from(text));
    if (fault !== null || CONTINUED_COMMENT.test(text)) continue;
    expect(variables, JSON.stringify(text)).toEqual(ofSystemd(text));
    compared += 1;
  }
  expect(compared).toBeGreaterThan(FILES / 2);
}, 120_000);
