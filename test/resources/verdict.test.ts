/** Slow is not dead: which answers of a monitor count at once, which when they last, and which never. */
import { describe, expect, it } from 'vitest';
import { NOT_RUNNING, OK, type Outcome } from '../../src/resources/agent.ts';
import { type Health, judge } from '../../src/resources/verdict.ts';

const failed = (code: string): Outcome => ({ status: 1, code, detail: '' });
const SILENT = failed('MONITOR_TIMED_OUT');
const REFUSED = failed('APPLICATION_NOT_ANSWERING');
const BUSY: Outcome = { status: 190, code: 'RESOURCE_BUSY', detail: 'too many clients' };

function verdicts(
  answers: readonly Outcome[],
  definition: Parameters<typeof judge>[0] = { type: 'application' },
): readonly Health[] {
  let failures = 0;
  return answers.map((answer) => {
    const judged = judge(definition, failures, answer);
    failures = judged.failures;
    return judged.verdict;
  });
}

describe('a proof', () => {
  it.each([
    ['application', NOT_RUNNING],
    ['systemd', { status: 7, code: 'UNIT_FAILED', detail: '' } as const],
    ['disk', failed('DISK_FENCED')],
    ['disk', failed('DISK_REGISTRATION_LOST')],
    ['disk', failed('DISK_PATHS_LOST')],
    ['filesystem', failed('FILESYSTEM_READ_ONLY')],
    ['volume', failed('VOLUME_NOT_MOUNTED')],
    ['floating-ip', failed('LINK_DOWN')],
    ['virtual-mac', failed('ADDRESS_DUPLICATE')],
  ])('counts at once: %s, %o', (type, proof) => {
    expect(verdicts([proof], { type, failureThreshold: 10 })).toEqual(['broken']);
  });

  it('is only a warning with status 190 or 191', () => {
    const warning = { status: 190, code: 'ADDRESS_DUPLICATE', detail: '' } as const;
    expect(verdicts([warning, { ...warning, status: 191 }])).toEqual(['degraded', 'degraded']);
  });
});

describe('a suspicion', () => {
  it('counts at the third refusal or silence in a row', () => {
    expect(verdicts([REFUSED, SILENT, REFUSED])).toEqual(['suspect', 'suspect', 'broken']);
  });

  it.each([1, 5])('counts at a threshold of %i', (failureThreshold) => {
    const all = verdicts(Array(5).fill(REFUSED), { type: 'ocf', failureThreshold });
    expect(all.indexOf('broken') + 1).toBe(failureThreshold);
  });

  it.each([OK, BUSY])('ends with an answer of status $status', (answer) => {
    expect(verdicts([SILENT, REFUSED, answer, SILENT, REFUSED])).not.toContain('broken');
  });

  it('is what storage causes when it refuses', () => {
    const all = verdicts(Array(3).fill(failed('FILESYSTEM_UNWRITABLE')), { type: 'filesystem' });
    expect(all).toEqual(['suspect', 'suspect', 'broken']);
  });
});

it.each([
  ['disk', 'DISK_SLOW'],
  ['disk', 'MONITOR_TIMED_OUT'],
  ['volume-group', 'COMMAND_TIMED_OUT'],
  ['filesystem', 'FILESYSTEM_HUNG'],
  ['floating-ip', 'GATEWAY_SILENT'],
])('a %s with %s is stalled, and never broken', (type, code) => {
  const all = verdicts(Array(20).fill(failed(code)), { type, failureThreshold: 1 });
  expect(new Set(all)).toEqual(new Set(['stalled']));
});
