/** The command `holdfast debug replay`. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { beforeAll, describe, expect, it } from 'vitest';
import { holdfast } from '../../cli/holdfast.ts';
import { HOOK } from '../../tools/mutants/call.ts';
import { suiteScratch } from '../../tools/scratch.ts';
import { anIncident } from './a-trace.ts';

const directory = suiteScratch('holdfast-replay-');

describe('an incident with passwords, a snapshot and a crash', () => {
  let lines: readonly string[];
  const file = join(directory, 'incident.ndjson');

  beforeAll(async () => {
    lines = await anIncident();
    writeFileSync(file, `${lines.join('\n')}\n{"torn`);
  });

  it('is listed without its heartbeats, unless they are asked for', async () => {
    const { code, stdout } = await holdfast(['debug', 'replay', file, '--list']);
    expect(stdout).toMatch(/node1 broken group=g epoch=1/);
    expect(stdout).toMatch('effects are the same as recorded');
    expect(code).toBe(0);
    const all = await holdfast(['debug', 'replay', file, '--all', '--node', 'node2']);
    const heartbeats = (text: string) => text.split('node2 heartbeat').length;
    expect(heartbeats(all.stdout)).toBeGreaterThan(5 * heartbeats(stdout));
    expect(all.stdout).not.toMatch('node1 broken');
  });

  it('shows the first effect that a changed rule alters, and the events before it', async () => {
    const mutant = {
      NODE_OPTIONS: `--import ${HOOK}`,
      HOLDFAST_MUTANT: 'renewal-without-the-guardian',
    };
    const { code, stdout } = await holdfast(['debug', 'replay', file], mutant);
    expect(stdout).toMatch(
      /differs after \d+ events(.*\n){12,}Effect \d of the last event differs/,
    );
    expect(stdout).toMatch(/recorded: no effect\n *replayed: act /);
    expect(code).toBe(1);
  });

  it('is replayed after a damaged file, which is reported', async () => {
    writeFileSync(join(directory, '00000001-20260101T000000Z.ndjson.gz'), 'garbage');
    writeFileSync(
      join(directory, '00000002-20260101T000100Z.ndjson.gz'),
      gzipSync(lines.join('\n')),
    );
    const { code, stdout, stderr } = await holdfast(['debug', 'replay', directory]);
    expect(stdout).toMatch('effects are the same as recorded');
    expect(stderr).toMatch(/TRACE_UNREADABLE[\s\S]*00000001-/);
    expect(code).toBe(1);
  });
});

it.each(['/nowhere/trace', '/dev/null', '/etc/passwd'])(
  '%s is refused with a code',
  async (path) => {
    const { code, stdout } = await holdfast(['--json', 'debug', 'replay', path]);
    expect(stdout).toMatch('TRACE_UNREADABLE');
    expect(code).not.toBe(0);
  },
);
