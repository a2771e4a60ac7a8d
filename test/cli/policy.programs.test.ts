/** `plan`, `apply`, `standby` and `drill` with the words of a shell, against a daemon that is all answers. */
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { nodeFile } from '../../src/cli/doctor/doctor.ts';
import { exitCodeOf } from '../../src/cli/exit-codes.ts';
import { createProgram } from '../../src/cli/program.ts';
import { FEATURE_LEVEL } from '../../src/cluster/level.ts';
import { hasLegs } from '../../src/cluster/mirror.ts';
import { changesFor, tryChanges } from '../../src/cluster/wanted/wanted.ts';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { writerFor } from '../../src/operator/server/disclosure.ts';
import { VALID } from '../config/fixture.ts';
import { QUORATE } from '../operator/server/fake-daemon.ts';
import { answeringDaemon } from './answering.ts';

const here = answeringDaemon();

type Ended = { readonly code: number; readonly stdout: string; readonly stderr: string };

/** In this process: a child for each would take longer than everything that is tested here. */
async function ask(...args: string[]): Promise<Ended> {
  let [code, stdout, stderr] = [-1, '', ''];
  const write = vi.spyOn(process.stdout, 'write').mockImplementation((chunk) => {
    stdout += String(chunk);
    return true;
  });
  const writeError = vi.spyOn(process.stderr, 'write').mockImplementation((chunk) => {
    stderr += String(chunk);
    return true;
  });
  try {
    const ended = (status: number): void => {
      code = status;
    };
    const noDaemon = () => Promise.reject(new Error('no daemon is started here'));
    const program = createProgram('0.1.0', ended, noDaemon);
    await program.parseAsync([...args, '--socket', here.socket], { from: 'user' });
  } catch (error) {
    code = exitCodeOf(error);
    stderr += `${String(error)} ${JSON.stringify(error)}`;
  } finally {
    write.mockRestore();
    writeError.mockRestore();
  }
  return { code, stdout, stderr };
}

const verbs = (): readonly unknown[] => here.daemon.asked.map(([verb]) => verb);
const file = (name: string, text: string): string => {
  const path = join(here.directory, name);
  writeFileSync(path, text);
  return path;
};

describe('plan', () => {
  it('says what would happen and why; the daemon only says what it knows', async () => {
    const { code, stdout } = await ask('cluster', 'plan', '--if', 'n1 dies');
    expect(code).toBe(0);
    expect(stdout).toContain('1. web goes from n1 to n2, as failover\n   because: ');
    expect(stdout).toContain('   n3: eligible');
    expect(stdout).toContain('in the end:\n  web: n2\n');
    expect(verbs()).toEqual(['snapshot']);
  });

  it('of what is not understood is a matter of usage', async () => {
    const { code, stderr } = await ask('cluster', 'plan', '--if', 'the roof burns');
    expect(code).toBe(2);
    expect(stderr).toContain('BAD_SCENARIO');
  });

  it('answers without a daemon from what was kept', async () => {
    const kept = join(here.directory, 'status.json');
    expect((await ask('cluster', 'plan', '--save', kept)).code).toBe(0);
    expect(statSync(kept).mode & 0o777).toBe(0o600);
    await here.stop();
    const { code, stdout } = await ask(
      'cluster',
      'plan',
      '--from',
      kept,
      '--if',
      'n1 dies',
      '--json',
    );
    expect(code).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject({ data: { owners: { web: 'n2' } } });
    writeFileSync(kept, readFileSync(kept, 'utf8').replace('"usedNames"', '"usedNumbs"'));
    expect((await ask('cluster', 'plan', '--from', kept)).code).toBe(5);
  });
});

describe('defined groups', () => {
  const EXAMPLES = join(import.meta.dirname, '../../config/examples');
  const ODD = `groups:
  - name: "007"
    preferred: [node2]
    restarts: { count: 0, within: 1.5s }
    failovers: { count: 3 }
    failback: 23:30-01:05
    uses: { memory: 0.5 }
    priority: -1
    budgets: { total: 1h }
    resources:
      - { name: disk, type: disk, identity: "t10.ATA   Absent #1" }
      - name: power
        type: power-fence
        policy: best-effort
        devices: [{ node: node1, program: fence_x, delay: 2s, options: { plug: 4 } }]
      - name: app
        type: application
        stop-timeout: 9s
        command: [run it, "true", "", "a, b"]
        monitor: { per-node: { node2: { command: [check, "1"] } } }
        environment: { WORD: old-secret, EMPTY: "", SUM: a=b, LINES: "a\\n\\n" }
`;

  /** Commits the file to the daemon's state, and returns the definitions. */
  function define(text: string) {
    const { wanted, faults } = checkGroupsFile('f', text, ['node1', 'node2', 'node3']);
    if (wanted === null) throw new Error(JSON.stringify(faults));
    const empty = { ...here.daemon.planSnapshot.state, groups: {}, level: FEATURE_LEVEL };
    const { state } = tryChanges(empty, changesFor(empty, { ...wanted, prune: false }, 'ada'));
    here.daemon.planSnapshot = { ...here.daemon.planSnapshot, state };
    return wanted.groups;
  }

  // `volumes.programs.test.ts` takes a volume and its group the same way.
  it.each(['odd values', ...readdirSync(EXAMPLES).filter((name) => name !== 'volume.yaml')])(
    'pass through show and apply: %s',
    async (name) => {
      const groups = define(
        name.endsWith('.yaml') ? readFileSync(join(EXAMPLES, name), 'utf8') : ODD,
      );
      const { stdout } = await ask('show', groups[0]?.group ?? '');
      expect((await ask('show')).stdout.replace(/^revisions: .*\n/m, '')).toBe(stdout);
      expect((await ask('apply', '-f', file('g.yaml', stdout))).stdout).toMatch(
        groups[0]?.resources.some(hasLegs)
          ? new RegExp(`nothing differs\n.* next: holdfast mirror create ${groups[0].group}\n$`)
          : /nothing differs\n$/,
      );
      expect((await ask('config', 'check', file('g.yaml', stdout))).stdout).toContain(
        'good, 1 group;',
      );
      expect(define(stdout)).toEqual(groups);
    },
  );

  it('show refuses an unknown group', async () => {
    expect((await ask('show', 'ghost')).stderr).toContain('UNKNOWN_GROUP');
  });

  it.each([
    ['-1', '5', 'priority: -1 → 5'],
    ['stop-timeout: 9s', '', 'resource app: stop-timeout: 9s → 15s'],
    ['plug: 4', 'plug: 5', 'resource power: devices.0.options.plug: 4 → 5'],
    ['SUM: a=b,', '', 'resource app: environment.SUM: a=b → (not set)'],
    [
      'run it',
      'run, it',
      'resource app: command: ["run it", true, "", "a, b"] → [run, it, true, "", "a, b"]',
    ],
  ])('apply shows the old and the new value of %s', async (from, to, line) => {
    define(ODD);
    const { stdout } = await ask('apply', '--dry-run', '-f', file('g.yaml', ODD.replace(from, to)));
    expect(stdout).toBe(`~ group 007\n    ${line}\n`);
  });

  it('keep their values from readers', async () => {
    define(ODD);
    const path = file('g.yaml', ODD.replace('old-secret', 'new-secret'));
    const answer = (await ask('apply', '--dry-run', '--json', '-f', path)).stdout;
    expect(answer).toMatch(/old-secret.*new-secret/);
    const forReader = writerFor('read-only');
    expect(forReader(JSON.parse(answer))).not.toContain('secret');
    here.daemon.planSnapshot = JSON.parse(forReader(here.daemon.planSnapshot));
    const { stdout } = await ask('show');
    expect(stdout).toMatch(/^# Only admins.*WORD: \(hidden\)/s);
    expect((await ask('apply', '-f', file('g.yaml', stdout))).code).toBe(5);
  });

  it('with a missing disk: apply, doctor and disk verify say which disks are there', async () => {
    define(ODD);
    here.daemon.clusterStatus = {
      ...QUORATE,
      members: QUORATE.members.map((member) => ({ ...member, addresses: {} })),
    };
    const listed = /Absent.*this machine has (these disks|no SCSI)/s;
    expect((await ask('apply', '-f', file('g.yaml', ODD))).stderr).toMatch(listed);
    expect((await ask('doctor')).stdout).toMatch(listed);
    expect((await ask('disk', 'verify', 't10.ATA Absent')).stderr).toMatch(listed);
  });

  it("doctor reads the service's file, if it belongs to the running cluster", async () => {
    const usual = file('holdfast.yaml', VALID);
    expect(await nodeFile({}, 'lab', usual)).toMatchObject({
      config: { node: 'node1' },
      found: [],
    });
    expect(await nodeFile({}, 'other', usual)).toMatchObject({ found: [{ level: 'unknown' }] });
    writeFileSync(usual, 'cluster: [');
    expect(await nodeFile({}, 'lab', usual)).toMatchObject({ found: [{ level: 'failure' }] });
  });
});

describe('apply', () => {
  const NEW = 'groups:\n  - { name: mail, resources: [], preferred: [node1] }\n';

  /** As dense as a file can be: short names, and nothing but defaults. */
  const dense = (groups: number, resources: number): string => {
    const items = Array.from(
      { length: resources },
      (_, n) => `{name: r${n}, type: application, command: [x]}`,
    );
    const groupLine = (_: unknown, n: number): string => `- {name: g${n}, resources: [${items}]}\n`;
    return `groups:\n${Array.from({ length: groups }, groupLine).join('')}`;
  };

  it('takes a file of 1 MiB with 2,000 resources', async () => {
    const text = dense(200, 10);
    const padding = '#'.repeat((1 << 20) - text.length);
    const { code, stderr } = await ask('apply', '--dry-run', '-f', file('a.yaml', text + padding));
    expect(stderr).toBe('');
    expect(code).toBe(0);
    const { wanted } = checkGroupsFile('a.yaml', text, []);
    // The interface takes 4 MiB.
    expect(JSON.stringify(wanted).length / text.length).toBeLessThan(4);
  });

  it('refuses a group that is too large for one entry of the log, and names it', async () => {
    const { code, stdout } = await ask('apply', '-f', file('a.yaml', dense(1, 500)));
    expect(code).toBe(5);
    expect(stdout).toMatch(/CONFIG_TOO_LARGE.*group g0.*48 KiB/s);
  });

  it('shows the difference, and makes it', async () => {
    const { code, stdout } = await ask('apply', '-f', file('g.yaml', NEW));
    expect({ code, stdout }).toEqual({
      code: 0,
      stdout:
        '+ group mail\n    new, with no resources\naccepted; `holdfast status` shows the result\n',
    });
    const dry = here.daemon.asked.flatMap(([verb, asked]) =>
      verb === 'apply' ? [(asked as { dryRun: boolean }).dryRun] : [],
    );
    expect(dry).toEqual([true, false]);
  });

  it('with --dry-run only shows it', async () => {
    expect((await ask('apply', '-f', file('g.yaml', NEW), '--dry-run')).code).toBe(0);
    expect(verbs()).toEqual(['status', 'apply']);
  });

  it('refuses what would interrupt service, and does it with --yes', async () => {
    const path = file('g.yaml', 'groups:\n  - { name: web, resources: [] }\n');
    const refused = await ask('apply', '-f', path);
    expect(refused.code).toBe(1);
    expect(refused.stdout).toContain(
      '~ group web  INTERRUPTS SERVICE\n    resource disk: removed, disk\n',
    );
    expect(refused.stderr).toContain('WOULD_INTERRUPT');
    expect((await ask('apply', '-f', path, '--yes', '--no-wait')).code).toBe(0);
  });

  it('fails if the group has another definition when the wait ends', async () => {
    // This daemon accepts each change, and keeps its state.
    const path = file('g.yaml', 'groups:\n  - { name: web, resources: [] }\n');
    const { code, stderr } = await ask('apply', '-f', path, '--yes');
    expect(code).toBe(1);
    expect(stderr).toContain('another command has changed web');
  });

  it('says everything that is wrong with the file, and asks for nothing', async () => {
    const { code, stdout } = await ask('apply', '-f', file('g.yaml', 'groops: []\n'));
    expect(code).toBe(5);
    expect(stdout).toContain('write `groups`');
    expect(verbs()).toEqual(['status']);
  });

  it('rolls back', async () => {
    expect((await ask('apply', '--rollback', 'web', '--revision', '2')).code).toBe(0);
    expect(here.daemon.asked[0]).toEqual([
      'rollback',
      { group: 'web', revision: 2, dryRun: true, yes: false },
      expect.any(String),
    ]);
    expect((await ask('apply')).code).toBe(2);
  });
});

it('unmove says where the group stays, and which preference is gone', async () => {
  expect((await ask('group', 'unmove', 'web')).stdout).toBe('web has no preference from a move.\n');
  const snapshot = structuredClone(here.daemon.planSnapshot);
  Object.assign(snapshot.state.groups['web'] ?? {}, {
    locationPreference: { node: 'n1', expiresAtMs: 1, by: 'ada' },
  });
  here.daemon.planSnapshot = snapshot;
  expect((await ask('group', 'unmove', 'web')).stdout).toBe(
    'web stays on n1. The preference for n1 is removed.\n',
  );
  expect(here.daemon.asked.at(-1)?.slice(0, 2)).toEqual(['unmove', { group: 'web' }]);
});

it.each([
  ['cleanup ledger', 'cleanupGroup', { group: 'ledger' }],
  ['cleanup ledger --accept-late-writes', 'acceptLateWrites', { group: 'ledger' }],
  ['cleanup --node node1', 'cleanupNode', { node: 'node1' }],
  ['data accept ledger', 'acceptData', { group: 'ledger', resource: null, empty: false }],
  [
    'data accept ledger --collation node2',
    'acceptData',
    { group: 'ledger', resource: null, empty: false, collation: 'node2' },
  ],
  ['data accept ledger db --empty', 'acceptData', { group: 'ledger', resource: 'db', empty: true }],
  ['member inherit node1', 'inherit', { node: 'node1' }],
  ['member confirm-off node1 node2', 'confirmOff', { nodes: ['node1', 'node2'] }],
  ['start ledger --no-wait', 'startGroup', { group: 'ledger' }],
  ['stop ledger --no-wait', 'stopGroup', { group: 'ledger' }],
  ['restart ledger --no-wait', 'restartGroup', { group: 'ledger' }],
  [
    'restart ledger app --no-wait',
    'orderResource',
    { group: 'ledger', resource: 'app', verb: 'restart' },
  ],
  [
    'reload ledger app --no-wait',
    'orderResource',
    { group: 'ledger', resource: 'app', verb: 'reload' },
  ],
  ['reboot node1 --cancel', 'cancelReboot', { node: 'node1' }],
])('%s gives its own order', async (words, ...order) => {
  expect((await ask(...words.split(' '))).code).toBe(0);
  expect(here.daemon.asked[0]?.slice(0, 2)).toEqual(order);
});

it('delete changes nothing without a confirmation', async () => {
  const { code, stderr } = await ask('delete', 'web');
  expect(stderr).toMatch(/NOT_CONFIRMED.*stops web on n1.*not touched/);
  expect([code, verbs()]).toEqual([1, ['snapshot']]);
});

describe('standby', () => {
  const inStandby = (node: string) =>
    QUORATE.members.map((member) =>
      member.node === node ? { ...member, mode: 'standby' as const } : member,
    );

  it('says so if a later command has set the node online again', async () => {
    const { code, stdout, stderr } = await ask('standby', 'node2');
    expect(stderr).toMatch(/COMMAND_OVERTAKEN.*mode of node2 to online/);
    expect([code, stdout]).toEqual([1, '']);
  });

  it('waits until the node owns nothing', async () => {
    here.daemon.clusterStatus = { ...QUORATE, members: inStandby('node3') };
    const { code, stdout } = await ask('standby', 'node3');
    expect(code).toBe(0);
    expect(stdout).toContain('node3 is in standby; `holdfast online node3`');
  });

  it('does not wait for a pinned group, and names it', async () => {
    const groups = QUORATE.groups.map((group) => ({ ...group, pinned: true }));
    here.daemon.clusterStatus = { ...QUORATE, groups, members: inStandby('node2') };
    const { code, stdout } = await ask('standby', 'node2');
    expect(code).toBe(0);
    expect(stdout).toMatch(/^node2 is in standby;.*\nledger stays/);
  });

  it('says what the node still owns when it takes too long', async () => {
    here.daemon.clusterStatus = {
      ...QUORATE,
      members: inStandby('node2'),
      groups: QUORATE.groups.map((group) => ({
        ...group,
        why: 'NO_ELIGIBLE_NODE: node3: in standby',
      })),
    };
    const { code, stderr } = await ask('standby', 'node2', '--timeout', '500ms');
    expect(code).toBe(6);
    expect(stderr).toMatch(/WAIT_TIMED_OUT.*NO_ELIGIBLE_NODE: node3: in standby/);
    expect(stderr.split('\n').filter((line) => line.startsWith('ledger is still'))).toEqual([
      'ledger is still on node2: NO_ELIGIBLE_NODE: node3: in standby',
    ]);
    const { stderr: silent } = await ask('--json', 'standby', 'node2', '--timeout', '500ms');
    expect(silent).not.toMatch(/^ledger is still/m);
  });
});

describe('drill', () => {
  it('that is never served ends with its limit', async () => {
    const { code, stderr } = await ask('group', 'drill', 'ledger', 'node1', '--timeout', '500ms');
    expect(code).toBe(6);
    expect(stderr).toMatch(/^ledger has not stopped yet/);
    expect(here.daemon.asked).toContainEqual([
      'move',
      { group: 'ledger', to: 'node1', locationPreferenceMs: 0 },
      expect.any(String),
    ]);
  });

  it.each([
    ['failed', 1, 'route is failed: STEP_FAILED'],
    ['starting', 6, 'WAIT_TIMED_OUT'],
    ['started', 0, ''],
  ])('with an optional resource that is %s exits with %i', async (state, exitStatus, message) => {
    const route = { resource: 'route', type: 'steps', critical: false as const, state };
    const resources = [{ ...route, code: state === 'failed' ? 'STEP_FAILED' : null }];
    const groups = QUORATE.groups.map((group) => ({ ...group, resources }));
    here.daemon.clusterStatus = { ...QUORATE, groups };
    here.daemon.servesAfterMove = true;
    const { code, stderr } = await ask('group', 'drill', 'ledger', '--timeout', '2s');
    expect([code, stderr]).toEqual([exitStatus, expect.stringContaining(message)]);
  });

  it('does not wait for a group that has failed on every node', async () => {
    const failed = { owner: null, phase: 'unowned', served: false, why: 'GIVEN_UP: x' } as const;
    const groups = QUORATE.groups.map((group) => ({ ...group, ...failed }));
    here.daemon.clusterStatus = { ...QUORATE, groups };
    const { code, stderr } = await ask('group', 'drill', 'ledger');
    expect([code, stderr]).toEqual([1, expect.stringContaining('RESULT_NOT_REACHED')]);
  });

  it('holds the failover against the budget', async () => {
    here.daemon.servesAfterMove = true;
    const slow = await ask('group', 'drill', 'ledger', '--within', '1ms');
    expect(slow.code).toBe(1);
    expect(slow.stdout).toContain('its budget is 1 ms');
    expect(slow.stderr).toContain('BUDGET_EXCEEDED');
  });
});

describe('reboot', () => {
  it.each([
    [{ end: 'done', detail: '' }, 0, 'has rebooted and is back'],
    [{ end: 'failed', detail: 'no systemd' }, 1, 'failed, no systemd'],
    [{ end: 'cancelled', detail: 'by ada' }, 1, 'cancelled, by ada'],
  ] as const)('says how it has ended, without the history: %j', async (lastReboot, code, words) => {
    const { planSnapshot } = here.daemon;
    const { state } = planSnapshot;
    const rebooted = { ...assertDefined(state.members['n3'], 'a member'), lastReboot };
    const members = { ...state.members, n3: rebooted };
    here.daemon.planSnapshot = { ...planSnapshot, state: { ...state, members, history: [] } };
    const ended = await ask('reboot', 'n3');
    expect(ended.stdout + ended.stderr).toContain(words);
    expect([ended.code, verbs()]).toEqual([code, ['reboot', 'snapshot']]);
  });
});
